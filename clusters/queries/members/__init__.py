"""Queries for changes to the members of a running cluster."""
