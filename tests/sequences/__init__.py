"""Sequences of operations and faults on real etcd; see docs/sequence-test.md."""
