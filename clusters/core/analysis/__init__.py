"""The analysis of what fills and loads a cluster: its results and its finding."""
