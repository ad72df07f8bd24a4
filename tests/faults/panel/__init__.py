"""Faults of the panel's own processes, broker and database."""
