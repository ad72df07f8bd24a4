"""Worker code for bootstrap modes, discovery stores and tokens."""
