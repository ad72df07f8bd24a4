"""Queries for creating and deleting clusters."""
