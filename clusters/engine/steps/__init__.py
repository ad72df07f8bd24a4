"""Step handlers, grouped by the object that they act on."""
