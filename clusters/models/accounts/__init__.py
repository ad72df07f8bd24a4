"""Which credentials belong together, and how they end."""
