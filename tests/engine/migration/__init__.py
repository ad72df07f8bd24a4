"""Tests of external clusters on real etcd, without a running panel."""
