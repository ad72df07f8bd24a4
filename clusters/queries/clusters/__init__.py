"""Queries for the cluster list and a cluster's details."""
