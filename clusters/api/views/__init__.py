"""API views: one module per resource, one action or query per endpoint."""
