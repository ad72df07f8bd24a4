"""TLS of clusters: their state, their members' flags and the names in certificates."""
