"""Pages for bootstrap modes, discovery stores and tokens."""
