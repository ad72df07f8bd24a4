"""Types and rules for creating and deleting clusters."""
