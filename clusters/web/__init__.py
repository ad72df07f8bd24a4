"""The web UI: views, forms and template helpers."""
