"""A panel that was killed during a rollout, a sync and a recording continues them.

The recorded panel was idle when it stopped. `interrupt` gives its rows the values that
this release stores during that work, with leases that have not expired.
"""

import sqlite3
from contextlib import closing

import pytest

from tests.promises.home import DESTINATION, etcdctl
from tests.scenarios.panels import is_healthy
from tests.up.panels import until

pytestmark = pytest.mark.real

# On another machine, so that only the expiry frees its leases.
OWNER = "another-machine|1|2|3"


def interrupt(database):
    with closing(sqlite3.connect(database)) as conn, conn:
        # The first cluster's operation has ended, which the rollout has not recorded.
        conn.execute(
            "UPDATE clusters_rollout SET state = 'running',"
            " claimed_until = datetime('now', '+45 seconds') WHERE state = 'paused'"
        )
        # The pinned snapshot has not been copied yet.
        ((pk, key),) = conn.execute(
            "SELECT id, key FROM clusters_snapshot WHERE pinned"
        )
        conn.execute("DELETE FROM clusters_placecopy WHERE snapshot_id = ?", [pk])
        conn.execute(
            "UPDATE clusters_place"
            " SET owner = ?, busy_until = datetime('now', '+45 seconds')",
            [OWNER],
        )
        conn.execute(
            "UPDATE clusters_changerecorder"
            " SET owner = ?, busy_until = datetime('now', '+20 seconds')",
            [OWNER],
        )
    for suffix in ("db", "json"):
        (DESTINATION / f"{key}.{suffix}.age").unlink()


HOMES = [pytest.param(("home-de512ed0", interrupt), id="home-de512ed0-interrupted")]


def test_the_recording_continues_its_log(opened):
    last = opened.recorded["change_log"]["last"]["revision"]
    (endpoint,) = opened.await_check("ledger", is_healthy)["endpoints"]

    etcdctl(endpoint, "put", "/ledger/new", "after the upgrade")

    window = until(
        lambda: opened.get("/clusters/ledger/restore-window/"),
        holds=lambda found: found["ranges"][-1]["last_revision"] > last,
    )
    assert window["ranges"][0]["first_revision"] == 1
    # A write that precedes the recorder's start has no exact time.
    assert {gap["reason"] for gap in window["gaps"]} <= {"untimed"}


def test_the_rollout_ends_without_repeating_a_change(opened):
    stored = opened.recorded["rollouts"]["listed"]["paused"]
    path = f"/rollouts/{stored['id']}/"

    ended = until(lambda: opened.get(path), holds=lambda found: found["is_over"])

    assert ended["state"] == "succeeded", ended
    begun, queued = (turn["changes"][0]["operation"] for turn in ended["clusters"])
    assert begun == stored["clusters"][0]["changes"][0][-1]
    assert opened.operation(queued)["cluster"] == "met"


def test_the_sync_copies_the_missing_snapshot(opened):
    snapshots = opened.recorded["backups"]["snapshots"]
    (pk,) = (pk for pk, row in snapshots.items() if row["pinned"])

    copied = until(
        lambda: opened.get(f"/snapshots/{pk}/"),
        explain=lambda: opened.get("/places/offsite/"),
        holds=lambda row: row["places"] == ["offsite"],
    )

    assert list((DESTINATION / copied["cluster_uuid"]).glob("*.db.age"))
