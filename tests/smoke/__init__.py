"""The product as a newcomer gets it: one real panel on the packaged etcd."""
