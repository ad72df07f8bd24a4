"""Tests of the reports of `etcdpanel diagnose`."""
