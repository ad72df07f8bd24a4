"""Taking over a cluster that another panel created."""
