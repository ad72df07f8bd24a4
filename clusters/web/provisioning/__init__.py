"""Pages for creating and deleting clusters."""
