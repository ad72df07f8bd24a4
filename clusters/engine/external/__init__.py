"""Reach and observe clusters that the panel did not create."""
