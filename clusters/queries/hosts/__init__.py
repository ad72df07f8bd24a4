"""Queries for the hosts that run members."""
