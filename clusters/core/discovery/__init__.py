"""Types and rules for bootstrap modes, discovery stores and tokens."""
