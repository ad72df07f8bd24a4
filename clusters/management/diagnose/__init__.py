"""The output of `etcdpanel diagnose`."""
