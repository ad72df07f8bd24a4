"""Clusters that the panel connects to but did not create."""
