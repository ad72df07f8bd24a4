"""Faults outside the panel: engines, images, members and discovery stores."""
