"""Random operations and faults on real etcd; see docs/internals/sequence-test.md."""
