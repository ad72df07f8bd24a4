"""Types and rules for the hosts that run members."""
