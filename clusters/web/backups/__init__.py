"""Pages for snapshots, backup destinations, restore and recovery."""
