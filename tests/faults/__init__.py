"""Faults of the programme on real parts; docs/fault-tests.md has the table."""
