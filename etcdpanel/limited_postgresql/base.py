"""The database wrapper, in the module where Django looks for it."""

from django.db.backends.postgresql import base

from clusters.connection_limit import LimitedConnections


class DatabaseWrapper(LimitedConnections, base.DatabaseWrapper):
    """Django's wrapper, which waits for a free slot before it connects."""
