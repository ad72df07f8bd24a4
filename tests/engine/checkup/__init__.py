"""Tests of the check-up on real etcd."""
