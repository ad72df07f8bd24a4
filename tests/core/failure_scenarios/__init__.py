"""Scenarios that make real etcd members log each diagnosable failure."""
