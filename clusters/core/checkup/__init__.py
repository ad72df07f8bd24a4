"""The rules of the check-up: risks of a cluster that its health does not show."""
