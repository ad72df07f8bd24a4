"""Real applications of etcd, attached to a cluster that the panel changes."""
