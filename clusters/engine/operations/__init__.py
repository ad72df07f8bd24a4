"""Worker code for operations, their steps and their log."""
