"""Pages for external clusters."""
