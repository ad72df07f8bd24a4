"""The logs of members: their entries, and requests to read them."""
