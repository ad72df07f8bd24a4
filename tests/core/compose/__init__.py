"""Tests for Compose import and export."""
