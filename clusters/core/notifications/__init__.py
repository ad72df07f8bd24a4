"""Notifications: their text and formats, addresses, and when they are sent."""
