"""The keys of a cluster: their text form, limits, results and value formats."""
