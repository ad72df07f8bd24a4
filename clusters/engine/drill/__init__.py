"""The recovery drill: a test restore from a destination alone."""
