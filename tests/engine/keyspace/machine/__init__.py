"""Random changes of keys through the pages, compared with an independent model."""
