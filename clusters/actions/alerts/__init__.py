"""Evaluate alert rules, and change thresholds and silences."""
