"""Cache of initial test states, each built once and restored for later tests."""

import sqlite3

from django.db import connection, transaction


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
    """Copy of all rows in a separate in-memory SQLite database."""

    def __init__(self):
        connection.ensure_connection()
        self._kept = sqlite3.connect(":memory:", check_same_thread=False)
        connection.connection.backup(self._kept)

    def put_back(self):
        connection.ensure_connection()
        self._kept.backup(connection.connection)

    def __del__(self):
        self._kept.close()


class PostgresBackup:
    """Copy of all rows, made with PostgreSQL's COPY."""

    def __init__(self):
        self._kept = {}
        tables = connection.introspection.django_table_names(only_existing=True)
        with connection.cursor() as cursor:
            for table in tables:
                with cursor.copy(f"COPY {table} TO STDOUT") as rows:
                    self._kept[table] = b"".join(rows)

    def put_back(self):
        """Restore the rows. Sequences are not reset, so IDs are not reused."""
        with transaction.atomic(), connection.cursor() as cursor:
            # Disable foreign key checks, so that table order does not matter.
            cursor.execute("SET LOCAL session_replication_role = replica")
            cursor.execute(f"TRUNCATE {', '.join(self._kept)}")
            for table, rows in self._kept.items():
                with cursor.copy(f"COPY {table} FROM STDIN") as copy:
                    copy.write(rows)
