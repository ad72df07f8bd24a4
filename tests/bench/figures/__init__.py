"""One module per benchmark; each has `measure(pairs)`."""
