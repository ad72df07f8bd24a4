"""Types and rules for snapshots, backup destinations, restore and recovery."""
