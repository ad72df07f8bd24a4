"""Read, watch and change the keys of a cluster over gRPC."""
