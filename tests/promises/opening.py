"""Unpacking of a recorded home and startup of the current panel on it."""

import re
import shutil
import sqlite3
import tarfile
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from datetime import UTC, datetime
from pathlib import Path

from tests.promises.external import running_external
from tests.promises.home import (
    DESTINATION,
    MOVED_PATH,
    TokenClient,
    lock_home,
    panel_at,
    stop_members,
)
from tests.promises.stored import RECORDINGS_DIR, SAFE_EXTRACT, read_recording


@contextmanager
def open_home(name: str) -> Iterator[TokenClient]:
    """Start a panel on a moved copy of the home, using the recorded API token."""
    recorded = read_recording(name)
    with lock_home(), ExitStack() as external:
        _remove()
        with tarfile.open(RECORDINGS_DIR / f"{name}.tar.xz") as packed:
            packed.extractall(MOVED_PATH, **SAFE_EXTRACT)
        panel = panel_at(MOVED_PATH)
        if "backups" in recorded:
            (MOVED_PATH / "destination").rename(DESTINATION)
            _date_restore_today(panel.home.database)
        try:
            if "access" in recorded:
                external.enter_context(running_external(MOVED_PATH / "external"))
            yield TokenClient(panel.start(), recorded["api_token"])
        finally:
            panel.command("stop")
            panel.end()
            stop_members(panel)
            external.close()
            _remove()


def _remove() -> None:
    for folder in (MOVED_PATH, DESTINATION):
        shutil.rmtree(folder, ignore_errors=True)


def _date_restore_today(database: Path) -> None:
    """Date the recorded restore today, since undo expires after 7 days."""
    now = f'"since": "{datetime.now(UTC).isoformat()}"'
    with closing(sqlite3.connect(database)) as conn, conn:
        conn.create_function("today", 1, lambda v: re.sub('"since": "[^"]+"', now, v))
        conn.execute(
            "UPDATE clusters_cluster"
            " SET old_data = today(old_data), earlier = today(earlier)"
            " WHERE old_data != '[]'"
        )
