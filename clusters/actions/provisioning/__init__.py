"""Actions for creating and deleting clusters."""
