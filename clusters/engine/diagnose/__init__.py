"""Observe a cluster once, without the database, for `etcdpanel diagnose`."""
