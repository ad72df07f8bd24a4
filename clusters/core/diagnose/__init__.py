"""Judge a cluster from one observation, for `etcdpanel diagnose`."""
