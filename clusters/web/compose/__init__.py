"""Pages for importing Compose files."""
