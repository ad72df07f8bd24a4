"""Actions on external clusters."""
