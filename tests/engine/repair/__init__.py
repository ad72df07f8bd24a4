"""Tests of `etcdpanel repair` and the manual procedures, on real machines."""
