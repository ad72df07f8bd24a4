"""Azurite, mock credential services, and the network namespace that they run in."""
