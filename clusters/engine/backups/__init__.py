"""Worker code for snapshots, backup destinations, restore and recovery."""
