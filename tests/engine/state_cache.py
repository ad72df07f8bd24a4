"""Cache of initial test states, each built once and restored for later tests."""

import sqlite3
import time
from contextlib import closing
from functools import cache

from django.db import connection, transaction

# A cluster that was cached an hour ago would be due for a scheduled snapshot.
_LIFETIME_SECONDS = 20 * 60


def get_recent_cache(world):
    return _get_cache(world, time.monotonic() // _LIFETIME_SECONDS)


@cache
def _get_cache(world, _period):
    return StateCache(world)


class StateCache:
    """Database rows, snapshot files and fake world of each initial state, by name."""

    def __init__(self, world):
        self._world = world
        self._rows = {}
        self._files = {}

    def begin(self, name, make, snapshots):
        """Run `make` and save the result, or restore the state saved under `name`.

        Restoring replaces all existing state.
        """
        if name in self._rows:
            self._rows[name].put_back()
            self._world.put_back(name)
            for path, content in self._files[name].items():
                (snapshots / path).parent.mkdir(parents=True, exist_ok=True)
                (snapshots / path).write_bytes(content)
        else:
            make()
            kind = SqliteBackup if connection.vendor == "sqlite" else PostgresBackup
            self._rows[name] = kind()
            self._world.keep(name)
            files = (file for file in snapshots.rglob("*") if file.is_file())
            self._files[name] = {
                f.relative_to(snapshots): f.read_bytes() for f in files
            }


class SqliteBackup:
    """Copy of all rows.

    SQLite's own backup would make each connection parse the schema and prepare its
    statements again.
    """

    def __init__(self):
        # Unlike Django's connection, this one returns values as they are stored.
        with closing(sqlite3.connect(connection.settings_dict["NAME"])) as database:
            database.execute("BEGIN")
            # Inserts change sqlite_sequence, so it comes last.
            tables = [*connection.introspection.table_names(), "sqlite_sequence"]
            self._kept = {
                table: [*database.execute(f"SELECT * FROM {table} ORDER BY rowid")]
                for table in tables
            }

    def put_back(self):
        with transaction.atomic():
            for table, rows in self._kept.items():
                connection.connection.execute(f"DELETE FROM {table}")
                if rows:
                    marks = ", ".join("?" * len(rows[0]))
                    insert = f"INSERT INTO {table} VALUES ({marks})"
                    connection.connection.executemany(insert, rows)


class PostgresBackup:
    """Copy of all rows, made with PostgreSQL's COPY."""

    def __init__(self):
        self._kept = {}
        tables = connection.introspection.django_table_names(only_existing=True)
        with connection.cursor() as cursor:
            for table in tables:
                with cursor.copy(f"COPY {table} TO STDOUT") as rows:
                    self._kept[table] = b"".join(rows)
            cursor.execute(
                "SELECT sequencename, last_value FROM pg_sequences WHERE last_value > 0"
            )
            self._sequences = cursor.fetchall()

    def put_back(self):
        """Restore the rows. Sequences only advance, so IDs are not reused.

        A test that restores a panel archive may have set them back.
        """
        with transaction.atomic(), connection.cursor() as cursor:
            # Disable foreign key checks, so that table order does not matter.
            cursor.execute("SET LOCAL session_replication_role = replica")
            cursor.execute("; ".join(f"DELETE FROM {table}" for table in self._kept))
            for table, rows in self._kept.items():
                if rows:
                    with cursor.copy(f"COPY {table} FROM STDIN") as copy:
                        copy.write(rows)
            cursor.executemany(
                "SELECT setval(%s, greatest(%s, nextval(%s)))",
                [(name, last, name) for name, last in self._sequences],
            )
