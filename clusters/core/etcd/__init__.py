"""Facts about etcd that need no I/O."""
