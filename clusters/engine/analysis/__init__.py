"""Collect what fills and loads a cluster."""
