"""Collect the evidence for check-ups that health checks do not have."""
