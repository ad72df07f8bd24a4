"""Serializers for request bodies and query parameters."""
