"""Types and rules for addresses and subnets."""
