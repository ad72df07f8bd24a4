"""Queries for importing Compose files."""
