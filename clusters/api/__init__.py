"""REST API: maps requests to actions and serializes query results as JSON."""
