"""Types and rules for operations, their steps and their log."""
