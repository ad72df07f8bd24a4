"""Reads that a worker answers at once over Redis pub/sub, without storing anything.

See docs/internals/decisions/0014-live-reads.md.
"""
