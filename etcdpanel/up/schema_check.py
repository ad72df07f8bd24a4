"""Refuse a database that a newer version of the panel has migrated."""

import sys
from collections.abc import Iterable
from typing import Any

from etcdpanel import __version__
from etcdpanel.home import ROOT
from etcdpanel.up.console import EXIT_BAD_SETTING, print_error

APPLIED_MIGRATIONS = "SELECT name FROM django_migrations WHERE app = 'clusters'"


def list_migrations() -> set[str]:
    return {path.stem for path in ROOT.glob("clusters/migrations/0*.py")}


def exit_if_newer(applied: Iterable[str]) -> None:
    """Compare the last names only, because some earlier migrations were renamed."""
    if (last := max(applied, default="")) > max(list_migrations()):
        print_error(
            f"A newer version of the panel has migrated this database (to {last}), so "
            f"etcdpanel {__version__} cannot use it. Install that version again, or "
            "restore a backup from before the upgrade into an empty database with "
            "`etcdpanel panel restore ARCHIVE --passphrase-file FILE`."
        )
        sys.exit(EXIT_BAD_SETTING)


def check_schema(connection: Any) -> None:
    """Check one of Django's connections. An empty database passes."""
    exit_if_newer(_read_applied(connection))


def is_migrated(connection: Any) -> bool:
    """Return whether the database has this version's last migration."""
    applied = _read_applied(connection)
    exit_if_newer(applied)
    return max(list_migrations()) in applied


def _read_applied(connection: Any) -> set[str]:
    with connection.cursor() as cursor:
        if "django_migrations" not in connection.introspection.table_names(cursor):
            return set()
        cursor.execute(APPLIED_MIGRATIONS)
        return {name for (name,) in cursor.fetchall()}
