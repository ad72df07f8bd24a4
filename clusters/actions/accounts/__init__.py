"""Actions for users, roles and API tokens."""
