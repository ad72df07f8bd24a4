"""Read and follow the logs of a cluster, through a worker."""
