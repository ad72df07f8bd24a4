"""Finding a cluster that another panel created, and its CA keys."""
