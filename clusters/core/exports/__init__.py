"""Types and rules for exporting a cluster to run without the panel."""
