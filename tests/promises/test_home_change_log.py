"""The change log and the point-in-time snapshot of a recorded home restore its keys."""

import json

import pytest

from tests.promises.home import change, etcdctl, read_keys
from tests.promises.opening import homes_with
from tests.promises.test_home_backups import operate
from tests.scenarios.panels import is_healthy, ports
from tests.up.panels import until

pytestmark = pytest.mark.real

HOMES = homes_with("change_log")
SNAPSHOTS = "/clusters/ledger/snapshots/"


@pytest.fixture
def log(opened):
    return opened.recorded["change_log"]


def restore_as_new(driven, snapshot, name):
    """Return the endpoint of a new cluster with the snapshot's data."""
    # The packaged etcdutl cannot raise the revision.
    body = {"name": name, "size": 1, "raise_revision": False, **ports(1)}
    body["accept"] = ["release_corrupting", "size_one"]
    answer = change(driven, "POST", f"/snapshots/{snapshot}/restore/", body)
    driven.succeeded(answer["operation"])
    return driven.started(name)[0]["endpoint"]


def test_the_stored_point_in_time_snapshot_is_restored(opened, log):
    stored = log["snapshot"]
    assert opened.get(f"/snapshots/{stored['id']}/")["reason"] == "point_in_time"

    endpoint = restore_as_new(opened, stored["id"], "from-snapshot")

    assert read_keys(endpoint) == {key: stored[key] for key in ("revision", "keys")}


def test_a_revision_that_only_the_change_log_has_is_restored(opened, log):
    wanted, lease = log["only_in_log"], log["lease"]

    operate(opened, "ledger", "snapshots", {"revision": wanted["revision"]})

    rows = opened.get(SNAPSHOTS)["results"]
    (written,) = (row for row in rows if row["revision"] == wanted["revision"])
    endpoint = restore_as_new(opened, written["id"], "from-log")
    assert read_keys(endpoint) == {key: wanted[key] for key in ("revision", "keys")}
    restored = etcdctl(endpoint, "lease", "timetolive", lease["id"], "-w", "json")
    assert json.loads(restored)["granted-ttl"] == lease["seconds"]


def test_each_recorded_time_selects_its_revision(opened, log):
    for moment in (log["snapshot"], log["only_in_log"], log["last"]):
        body = {"at": moment["at"]}

        preview = change(opened, "POST", f"{SNAPSHOTS}?dry_run=true", body)

        assert preview["revision"] == moment["revision"]


def test_recording_continues_the_stored_change_log(opened, log):
    (endpoint,) = opened.await_check("ledger", is_healthy)["endpoints"]

    etcdctl(endpoint, "put", "/ledger/new", "after the upgrade")

    window = until(
        lambda: opened.get("/clusters/ledger/restore-window/"),
        holds=lambda w: w["ranges"][-1]["last_revision"] > log["last"]["revision"],
    )
    assert window["ranges"][0]["first_revision"] == 1
    # A write that precedes the recorder's start has no exact time.
    assert {gap["reason"] for gap in window["gaps"]} <= {"untimed"}
