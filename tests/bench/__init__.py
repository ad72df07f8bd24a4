"""Benchmarks for docs/performance.md, each measured against a reference."""
