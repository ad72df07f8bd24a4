"""Calls to clusters that the panel knows only by their endpoints."""
