"""`etcdpanel etcdctl`: run etcdctl on this machine, connected to a cluster."""
