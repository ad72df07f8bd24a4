"""Keep the import paths and keyword arguments of earlier releases working."""
