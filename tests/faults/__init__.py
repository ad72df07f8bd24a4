"""Fault tests on real services, listed in docs/internals/fault-tests.md."""
