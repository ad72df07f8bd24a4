"""Read, watch and change the keys of a cluster through a worker."""
