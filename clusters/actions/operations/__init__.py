"""Actions for operations, their steps and their log."""
