"""Queries about the certificates of a cluster."""
