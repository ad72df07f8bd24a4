"""Continuous backup: record, verify, copy and expire change logs."""
