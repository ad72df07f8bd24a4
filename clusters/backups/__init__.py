"""Snapshot storage: the local folder, uploads and backup destinations."""
