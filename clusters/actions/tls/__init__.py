"""Actions on the certificates of a cluster."""
