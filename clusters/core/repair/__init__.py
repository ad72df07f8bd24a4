"""Decide how to repair an external cluster without losing data unasked."""
