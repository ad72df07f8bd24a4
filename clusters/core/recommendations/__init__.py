"""Types and rules for the recommended next step for a cluster."""
