"""Actions for cluster health."""
