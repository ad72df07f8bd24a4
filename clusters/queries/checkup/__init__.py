"""The check-up of a cluster, from stored observations and evidence."""
