"""Import and export of Docker Compose files with etcd services."""
