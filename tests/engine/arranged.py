"""What tests begin with, made once and put back for each of them."""

import sqlite3

from django.db import connection, transaction


class StateCache:
    """The rows, the snapshot files and the world of each beginning, by its name."""

    def __init__(self, world):
        self._world = world
        self._rows = {}
        self._files = {}

    def begin(self, name, make, snapshots):
        """Do what `make` does, or put back what it has done before under that name:
        instead of all that there is."""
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
    """All rows that there are, in a database of their own."""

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
    """All rows that there are, as the server copies them."""

    def __init__(self):
        self._kept = {}
        tables = connection.introspection.django_table_names(only_existing=True)
        with connection.cursor() as cursor:
            for table in tables:
                with cursor.copy(f"COPY {table} TO STDOUT") as rows:
                    self._kept[table] = b"".join(rows)

    def put_back(self):
        """Numbers that were given out since then are not given out again."""
        with transaction.atomic(), connection.cursor() as cursor:
            # In any order: no foreign key is looked at.
            cursor.execute("SET LOCAL session_replication_role = replica")
            cursor.execute(f"TRUNCATE {', '.join(self._kept)}")
            for table, rows in self._kept.items():
                with cursor.copy(f"COPY {table} FROM STDIN") as copy:
                    copy.write(rows)
