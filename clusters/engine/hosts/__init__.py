"""Worker code for the hosts that run members."""
