"""Read and change etcd's users and roles for requests that wait for the result."""
