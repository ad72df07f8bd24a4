"""Pages for the hosts that run members."""
