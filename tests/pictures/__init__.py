"""README screenshots, taken from a temporary panel."""
