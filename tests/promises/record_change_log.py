"""Adds a change log and a point-in-time snapshot to a recorded home."""

import hashlib
from datetime import UTC, datetime
from typing import Any

from tests.promises.home import DESTINATION, change, etcdctl, read_keys
from tests.scenarios.panels import PanelClient
from tests.up.panels import Panel, until

LEASE_SECONDS = 1_000_000


def record_change_log(driven: PanelClient) -> dict[str, Any]:
    """Write to `ledger` and compact it, so that only the log has its history.

    The log has one base snapshot. Retention keeps the last one before the window and
    all changes after it, however old the recording gets.
    """
    endpoint = driven.started("ledger")[0]["endpoint"]
    until(lambda: _ranges(driven))
    for key in ("changed", "deleted", "早"):
        etcdctl(endpoint, "put", f"/ledger/{key}", "first")
    first = _mark(driven, endpoint)

    lease = etcdctl(endpoint, "lease", "grant", str(LEASE_SECONDS)).split()[1]
    etcdctl(endpoint, "put", f"--lease={lease}", "/ledger/leased", "second")
    etcdctl(endpoint, "put", "/ledger/changed", "second")
    etcdctl(endpoint, "del", "/ledger/deleted")
    second = _mark(driven, endpoint)

    etcdctl(endpoint, "del", "--prefix", "/ledger/")
    etcdctl(endpoint, "compact", "--physical", str(second["revision"] + 1))
    etcdctl(endpoint, "put", "/ledger/last", "third")
    last = _mark(driven, endpoint)

    path = "/clusters/ledger/snapshots/"
    driven.succeeded(change(driven, "POST", path, {"at": first["at"]})["operation"])
    rows = driven.get(path)["results"]
    (written,) = (row for row in rows if row["reason"] == "point_in_time")
    assert len(rows) == 2, rows
    return {
        "snapshot": first | {"id": written["id"]},
        "only_in_log": second,
        "last": last,
        "lease": {"id": lease, "seconds": LEASE_SECONDS},
    }


def describe_segments(panel: Panel) -> dict[str, str]:
    """Return the checksum of each segment that has a copy at the destination.

    Call it once the panel has stopped, since it merges segments while it runs.
    """
    root = panel.home.path / "snapshots"
    files = {str(f.relative_to(root)): f for f in root.glob("*/changes/*.zst")}
    copied = sorted(name for name in files if (DESTINATION / f"{name}.age").exists())
    assert copied, files
    return {n: hashlib.sha256(files[n].read_bytes()).hexdigest() for n in copied}


def _mark(driven: PanelClient, endpoint: str) -> dict[str, Any]:
    """Return the keys and the revision, and a time at which the log has them."""
    state = read_keys(endpoint)
    until(lambda: _ranges(driven)[-1]["last_revision"] == state["revision"])
    recorded = datetime.now(UTC)
    at = until(
        lambda: _ranges(driven)[-1]["end"],
        holds=lambda end: datetime.fromisoformat(end) > recorded,
    )
    return state | {"at": at}


def _ranges(driven: PanelClient) -> list[Any]:
    return driven.get("/clusters/ledger/restore-window/")["ranges"]
