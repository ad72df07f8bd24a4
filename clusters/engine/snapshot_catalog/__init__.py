"""Worker code for the index of local snapshots and their retention."""
