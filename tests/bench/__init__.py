"""Benchmarks for docs/reference/performance.md, each measured against a reference."""
