"""Dump all tables in a form that is independent of the database, and load them again.

A dump is a sequence of JSON values: a header that lists the applied migrations, then
for each table an object that describes it, followed by one array per row. It is loaded
into the schema of those migrations, and later migrations then run as in an upgrade.
"""

import base64
import json
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import datetime
from typing import Any

from django.apps import apps
from django.core.management.sql import emit_post_migrate_signal
from django.db import DataError, IntegrityError, connection, models, transaction
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.loader import MigrationLoader
from django.db.models.functions import Cast
from django.db.models.options import Options
from django.utils import timezone

from clusters.core.errors import ConflictError, PanelError
from clusters.core.text import quote, say

MigrationKey = tuple[str, str]
type Table = Options[Any]

# A restore ends all sessions.
_OMITTED_TABLES = {"django_session"}
# `migrate` fills these in a database that is otherwise empty.
_GENERATED_TABLES = {"django_migrations", "django_content_type", "auth_permission"}
_BATCH_ROWS = 100
# Reading a large archive, or rendering the migrations, can outlast the usual limit.
_NO_IDLE_LIMIT = "SET LOCAL idle_in_transaction_session_timeout = 0"


def dump_database(header: Mapping[str, Any]) -> Generator[Any]:
    """Yield the database as it is at one moment, without blocking its writers."""
    with _read_snapshot():
        loader = MigrationLoader(connection)
        applied = sorted(loader.applied_migrations)
        if _unknown_migrations(loader, applied):
            raise PanelError(
                say("A newer version of the panel has migrated this database."),
                code="database_too_new",
                advice=say("Use that version to back it up."),
            )
        created_at = timezone.now().isoformat()
        yield {**header, "created_at": created_at, "migrations": applied}
        for table in _tables_after(loader, applied).values():
            if table.db_table not in _OMITTED_TABLES:
                yield from _dump_table(table)


def require_empty_database() -> None:
    """Raise ConflictError if any table has rows that `migrate` did not create."""
    for name in set(connection.introspection.table_names()) - _GENERATED_TABLES:
        if _execute(f"SELECT 1 FROM {_quote(name)} LIMIT 1"):  # noqa: S608 (quoted)
            raise ConflictError(
                say("The database is in use: a restore needs an empty one."),
                code="database_not_empty",
                advice=say(
                    "Set ETCDPANEL_DATABASE_URL to a new database. With SQLite, stop "
                    "the panel and move panel.sqlite3* out of its home. Do not start "
                    "the panel before the restore."
                ),
            )


@contextmanager
def load_database(header: Mapping[str, Any], records: Iterable[Any]) -> Iterator[None]:
    """Fill an empty database and migrate it, in one transaction with the block."""
    migrations = [(app, name) for app, name in header["migrations"]]
    loader = MigrationLoader(connection)
    if _unknown_migrations(loader, migrations):
        raise PanelError(
            say("A newer version of the panel wrote this archive."),
            code="archive_too_new",
            advice=say("Upgrade etcdpanel, and restore it again."),
        )
    # SQLite changes a schema only if foreign keys were off before the transaction.
    with connection.constraint_checks_disabled(), transaction.atomic():
        if connection.vendor == "postgresql":
            _execute(_NO_IDLE_LIMIT)
        require_empty_database()
        if not set(loader.applied_migrations) <= set(migrations):
            _drop_tables(loader)
        _migrate(migrations)
        _load_tables(_tables_after(loader, migrations), records)
        _migrate(loader.graph.leaf_nodes())
        emit_post_migrate_signal(verbosity=0, interactive=False, db=connection.alias)
        yield


@contextmanager
def _read_snapshot() -> Iterator[None]:
    if connection.in_atomic_block:
        yield
    elif connection.vendor == "postgresql":
        with transaction.atomic():
            _execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY")
            _execute(_NO_IDLE_LIMIT)
            yield
    else:
        _execute("BEGIN DEFERRED")  # `atomic` would take the write lock
        try:
            yield
        finally:
            _execute("ROLLBACK")


def _unknown_migrations(
    loader: MigrationLoader, keys: Iterable[MigrationKey]
) -> set[MigrationKey]:
    squashed = {key for m in loader.disk_migrations.values() for key in m.replaces}
    return set(keys) - loader.disk_migrations.keys() - squashed


def _tables_after(
    loader: MigrationLoader, migrations: Iterable[MigrationKey]
) -> dict[str, Table]:
    """Describe the tables that these migrations create, by name."""
    known = [key for key in migrations if key in loader.graph.nodes]
    is_current = set(known) == loader.graph.nodes.keys()  # then no replay is needed
    registry = apps if is_current else loader.project_state(known).apps
    tables = (m._meta for m in registry.get_models(include_auto_created=True))  # noqa: SLF001 (Django's public API)
    return {t.db_table: t for t in tables if t.managed and not t.proxy}


def _dump_table(table: Table) -> Iterator[Any]:
    fields = table.local_concrete_fields
    yield {
        "table": table.db_table,
        "columns": [field.column for field in fields],
        "last_id": _read_last_id(table),
    }
    # As text, JSON's null differs from SQL's.
    columns = [
        Cast(f.name, models.TextField())
        if isinstance(f, models.JSONField)
        else f.attname
        for f in fields
    ]
    rows: models.QuerySet[Any] = models.QuerySet(table.model).order_by(table.pk.attname)
    for row in rows.values_list(*columns).iterator(_BATCH_ROWS):
        yield [_encode(value) for value in row]


def _encode(value: Any) -> Any:
    if isinstance(value, bytes | memoryview):
        return base64.b64encode(value).decode()
    if isinstance(value, datetime):
        return value.isoformat()
    return value if value is None or isinstance(value, int | float) else str(value)


def _decode(field: models.Field[Any, Any], value: Any) -> Any:
    if value is None:
        return None
    if isinstance(field, models.JSONField):
        # In Django's spelling, because SQLite compares JSON as text.
        return json.dumps(json.loads(value))
    return field.get_db_prep_save(field.to_python(value), connection)


def _read_last_id(table: Table) -> int | None:
    """Return the last generated ID: the audit log still names those of deleted rows."""
    if table.auto_field is None:
        return None
    if connection.vendor == "postgresql":
        query = "SELECT pg_sequence_last_value(pg_get_serial_sequence(%s, %s))"
        found = _execute(query, [_quote(table.db_table), table.auto_field.column])
    else:
        query = "SELECT seq FROM sqlite_sequence WHERE name = %s"
        found = _execute(query, [table.db_table])
    highest = models.QuerySet(table.model).aggregate(id=models.Max("pk"))["id"]
    return max(highest or 0, (found[0][0] or 0) if found else 0) or None


def _write_last_id(table: Table, last_id: int) -> None:
    name = table.db_table
    if connection.vendor == "postgresql":
        query = "SELECT setval(pg_get_serial_sequence(%s, %s), %s)"
        _execute(query, [_quote(name), table.pk.column, last_id])
    else:
        _execute("DELETE FROM sqlite_sequence WHERE name = %s", [name])
        _execute("INSERT INTO sqlite_sequence VALUES (%s, %s)", [name, last_id])


def _drop_tables(loader: MigrationLoader) -> None:
    """Drop the empty tables of a schema that is newer than the dump's."""
    cascade = " CASCADE" if connection.vendor == "postgresql" else ""
    own = _tables_after(loader, loader.applied_migrations)
    for name in (*own, "django_migrations"):
        _execute(f"DROP TABLE {_quote(name)}{cascade}")


def _migrate(targets: Iterable[MigrationKey]) -> None:
    """Apply these migrations and those that they depend on; never revert one."""
    executor = MigrationExecutor(connection, _check_deferred_constraints)
    graph, applied = executor.loader.graph, executor.loader.applied_migrations
    known = [key for key in targets if key in graph.nodes]
    needed = dict.fromkeys(key for end in known for key in graph.forwards_plan(end))
    if plan := [(graph.nodes[key], False) for key in needed if key not in applied]:
        executor.migrate(known, plan)


def _check_deferred_constraints(*_progress: Any) -> None:
    """PostgreSQL alters no table that still has deferred checks."""
    if connection.vendor == "postgresql":
        connection.check_constraints()


def _load_tables(tables: Mapping[str, Table], records: Iterable[Any]) -> None:
    for name in tables:  # the dump has its own permissions, with other IDs
        _execute(f"DELETE FROM {_quote(name)}")  # noqa: S608 (quoted)
    for description, rows in _batches(records):
        table = tables[description["table"]]
        if rows:
            _insert(table, description["columns"], rows)
        elif description["last_id"]:
            _write_last_id(table, description["last_id"])
    connection.check_constraints()


def _batches(records: Iterable[Any]) -> Iterator[tuple[Any, list[Any]]]:
    """Yield each table's description without rows, and then with each batch."""
    description, rows = None, list[Any]()
    for record in records:
        is_table = isinstance(record, dict)
        if rows and (is_table or len(rows) == _BATCH_ROWS):
            yield description, rows
            rows = []
        if is_table:
            description = record
            yield description, []
        else:
            rows.append(record)
    if rows:
        yield description, rows


def _insert(table: Table, columns: Sequence[str], rows: list[Any]) -> None:
    """Insert with SQL, because the ORM would replace `auto_now` timestamps."""
    by_column = {field.column: field for field in table.local_concrete_fields}
    fields = [by_column[column] for column in columns]
    names, marks = ", ".join(map(_quote, columns)), ", ".join(["%s"] * len(columns))
    query = f"INSERT INTO {_quote(table.db_table)} ({names}) VALUES ({marks})"  # noqa: S608
    try:
        with connection.cursor() as cursor:
            cursor.executemany(
                query, [list(map(_decode, fields, row, strict=False)) for row in rows]
            )
    except (DataError, IntegrityError) as error:
        raise PanelError(
            say(
                "The database refuses a row of the table {table}: {why}",
                table=table.db_table,
                why=quote(str(error).partition("\n")[0]),
            ),
            code="row_refused",
            advice=say("Restore it into the kind of database that it is from."),
        ) from error


def _execute(query: str, parameters: Sequence[Any] | None = None) -> list[Any]:
    with connection.cursor() as cursor:
        cursor.execute(query, parameters)
        return list(cursor.fetchall()) if cursor.description else []


def _quote(name: str) -> str:
    return connection.ops.quote_name(name)
