"""The way applications connect to a cluster."""
