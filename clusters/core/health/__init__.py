"""Types and rules for cluster health."""
