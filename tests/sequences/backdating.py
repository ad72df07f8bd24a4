"""Let hours pass by editing times in the panel's database, which REST cannot do."""

import sqlite3
from contextlib import closing, suppress
from datetime import timedelta

import psycopg

from tests.up.panels import Panel, until

Times = tuple[tuple[str, str, str], ...]

# Table, column and row filter of the timestamps that scheduling and retention use.
SNAPSHOTS = (
    ("clusters_operation", "created_at", "kind IN ('snapshot', 'prove')"),
    ("clusters_cluster", "created_at", "TRUE"),
    ("clusters_snapshot", "taken_at", "TRUE"),
    ("clusters_snapshot", "proven_at", "TRUE"),
)
# After three repairs in ten minutes, the panel assumes a crash loop and stops.
REPAIRS = (("clusters_operation", "created_at", "kind = 'repair'"),)
MEMBER_CERTIFICATES = (
    ("clusters_membercertificate", "expires_at", "TRUE"),
    ("clusters_tlsdelivery", "due_at", "TRUE"),
)


def backdate(panel: Panel, times: Times, hours: int) -> None:
    if url := panel.environment.get("ETCDPANEL_DATABASE_URL"):
        _backdate_on_postgres(url, times, hours)
        return
    database = sqlite3.connect(panel.home.database, timeout=60)
    with closing(database), database:
        for table, column, condition in times:
            earlier = f"datetime({column}, ?) || substr({column}, 20)"
            update = f"UPDATE {table} SET {column} = {earlier} WHERE {condition}"
            database.execute(update, [f"-{hours} hours"])


def _backdate_on_postgres(url: str, times: Times, hours: int) -> None:
    def is_done() -> bool:
        # The panel may lock the same rows in another order.
        with (
            suppress(psycopg.errors.DeadlockDetected),
            psycopg.connect(url) as database,
        ):
            for table, column, condition in times:
                earlier = f"{column} = {column} - %s"
                update = f"UPDATE {table} SET {earlier} WHERE {condition}"
                database.execute(update, [timedelta(hours=hours)])
            return True
        return False

    until(is_done)
