"""Types and rules for option changes and upgrades."""
