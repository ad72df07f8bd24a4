"""Queries for cluster health."""
