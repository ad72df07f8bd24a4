"""Definitions of clusters in a file, and the changes that lead to them."""
