"""Queries for bootstrap modes, discovery stores and tokens."""
