"""The formats that differ from Django's."""

from etcdpanel.formats import DATETIME_FORMAT

__all__ = ["DATETIME_FORMAT"]
