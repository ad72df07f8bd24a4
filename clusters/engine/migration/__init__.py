"""The move of an external cluster's data into a managed cluster."""
