"""The loop that runs health checks concurrently, in a process of each worker."""
