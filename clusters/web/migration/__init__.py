"""The page that moves an external cluster under management."""
