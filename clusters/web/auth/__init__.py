"""Pages for etcd's authentication, users and roles."""
