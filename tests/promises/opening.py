"""Unpacking of a recorded home and startup of the current panel on it."""

import json
import re
import shutil
import sqlite3
import tarfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Any
from uuid import UUID

from tests.promises.external import running_external, running_source
from tests.promises.home import (
    DESTINATION,
    MOVED_PATH,
    WEBHOOK_PORT,
    TokenClient,
    describe_home,
    etcdctl,
    lock_home,
    panel_at,
    rollouts,
    stop_members,
)
from tests.promises.stored import (
    RECORDINGS_DIR,
    read_recording,
    recordings,
)
from tests.scenarios.panels import find_member_processes, is_healthy
from tests.support.alerts.webhook_receiver import WebhookReceiver
from tests.up.panels import Panel


class OpenedHome(TokenClient):
    """Client of a panel that has restarted the members of a recorded home."""

    def __init__(
        self, panel: Panel, recorded: dict[str, Any], receiver: WebhookReceiver
    ) -> None:
        super().__init__(panel, recorded["api_token"])
        self.recorded, self.receiver = recorded, receiver
        stopped = recorded.get("stopped", {}).get("cluster")
        for name, cluster in recorded["clusters"].items():
            if not cluster["hands_off"] and name != stopped:
                self.await_check(name, is_healthy)
        # Tests share the home and change it, so they compare this with the recording.
        self.found = describe_home(self) | {
            "shop_member_ids": self._list_members("shop"),
            "command_lines": [one.cmdline() for one in find_member_processes(panel)],
        }
        if "rollouts" in recorded:
            self.found["rollouts"] = rollouts(self)

    def _list_members(self, name: str) -> dict[str, str]:
        """Return the member IDs that etcd itself reports."""
        endpoints = ",".join(self.recorded["clusters"][name]["endpoints"])
        listed = json.loads(etcdctl(endpoints, "member", "list", "-w", "json"))
        return {member["name"]: f"{member['ID']:x}" for member in listed["members"]}


def homes_with(part: str) -> list[str]:
    """Return the homes whose recording has this part, the most complete first.

    Each release records all parts of the earlier ones, so a home has the same position
    in every list. That is how pytest groups the tests of several files by home.
    """
    parts = {name: read_recording(name).keys() for name in recordings("home")}
    ordered = sorted(parts, key=lambda name: -len(parts[name]))
    return [name for name in ordered if part in parts[name]]


@contextmanager
def open_home(
    name: str, edit: Callable[[Path], None] | None = None
) -> Iterator[OpenedHome]:
    """Start a panel on a moved copy of the home, using the recorded API token.

    `edit` gets the database before it is migrated.
    """
    recorded = read_recording(name)
    with (
        lock_home(),
        WebhookReceiver(port=WEBHOOK_PORT) as receiver,
        ExitStack() as external,
    ):
        _remove()
        with tarfile.open(RECORDINGS_DIR / f"{name}.tar.xz") as packed:
            packed.extractall(MOVED_PATH)
        panel = panel_at(MOVED_PATH)
        if "backups" in recorded:
            (MOVED_PATH / "destination").rename(DESTINATION)
            _date_restore_today(panel.home.database)
            for pk in _find_expiring_snapshots(panel.home.database):
                recorded["backups"]["snapshots"].pop(pk, None)
        try:
            if edit:
                edit(panel.home.database)
            if "access" in recorded:
                external.enter_context(running_external(MOVED_PATH / "external"))
            if "migrations" in recorded:
                external.enter_context(running_source(MOVED_PATH / "external"))
            yield OpenedHome(panel.start(), recorded, receiver)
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


def _find_expiring_snapshots(database: Path) -> list[str]:
    """Return the snapshots of a restore that are older than the 7 guaranteed days."""
    with closing(sqlite3.connect(database)) as conn:
        rows = conn.execute(
            "SELECT id FROM clusters_snapshot"
            " WHERE taken_at < datetime('now', '-7 days') AND"
            " json_extract(manifest, '$.reason') IN ('before_restore', 'after_restore')"
        )
        return [str(UUID(pk)) for (pk,) in rows]
