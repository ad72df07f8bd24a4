"""Shared parts of the commands for external clusters."""
