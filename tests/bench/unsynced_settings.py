"""The panel's settings, except that SQLite syncs no commit: a benchmark's reference."""

from etcdpanel.settings import *  # noqa: F403
from etcdpanel.settings import DATABASES

DATABASES["default"]["OPTIONS"]["init_command"] += "PRAGMA synchronous=NORMAL;"
