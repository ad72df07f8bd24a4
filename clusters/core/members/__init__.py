"""Changes to a running cluster: resize, replace, upgrade, options, maintenance."""
