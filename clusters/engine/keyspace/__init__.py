"""The live reads of keys, in a worker."""
