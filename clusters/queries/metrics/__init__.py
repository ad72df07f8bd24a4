"""Read the stored metrics of members."""
