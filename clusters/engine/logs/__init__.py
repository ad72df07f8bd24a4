"""Live reads of the logs of members."""
