"""Clients for etcd's gRPC and HTTP APIs, and a reader for its WAL."""
