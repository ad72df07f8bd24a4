"""Keep the TLS files of members current."""
