"""Pages for users, roles and API tokens."""
