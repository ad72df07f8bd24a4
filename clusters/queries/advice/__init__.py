"""Load the facts for findings, and translate findings for display."""
