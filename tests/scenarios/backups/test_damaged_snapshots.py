"""Restores and recoveries get past a snapshot file that is damaged on the disk."""

import pytest

from tests.scenarios.backups.test_continuous_backup import record, window
from tests.scenarios.backups.test_restore import keys
from tests.scenarios.backups.test_restore_safety import (
    attempt,
    create,
    put,
    recover,
    restore,
    snapshot,
)
from tests.scenarios.data_loss import lose_process
from tests.scenarios.discovery_setup import KINDS
from tests.support.backups.key_files import flip_byte
from tests.up.panels import until


@pytest.fixture
def nas(discovery_panel, tmp_path):
    driven = discovery_panel.driven
    body = {"name": "nas", "address": str(tmp_path), "encryption": False}
    assert driven.ask("POST", "/places/", body)[0] == 201
    yield
    driven.ask("DELETE", "/places/nas/?confirm=nas&accept=only_copies")


def damage(driven, snapshot_id, places):
    row = until(
        lambda: driven.get(f"/snapshots/{snapshot_id}/"),
        holds=lambda row: row["places"] == places,
    )
    flip_byte(driven.panel.home.path / row["path"])


@pytest.mark.parametrize("host", KINDS)
def test_a_restore_in_place_uses_the_copy(discovery_panel, nas, host, name):
    driven = discovery_panel.driven
    *_, last = create(discovery_panel, host, name)
    put(last, "key-1")
    taken = snapshot(driven, name)
    put(last, "key-2")
    damage(driven, taken, ["nas"])

    restore(driven, name, taken)

    assert keys(driven, name) == {b"key-1"}
    assert not driven.get(f"/snapshots/{taken}/")["proof_failed"]


@pytest.mark.parametrize("host", KINDS)
def test_a_verification_names_the_damage(discovery_panel, host, name):
    driven = discovery_panel.driven
    create(discovery_panel, host, name, size=1)
    damage(driven, taken := snapshot(driven, name), [])
    done = attempt(driven, f"/snapshots/{taken}/verify/")
    assert (done["state"], done["code"]) == ("failed", "snapshot_damaged")


@pytest.mark.parametrize("has_copy", [False, True])
def test_a_recovery_loses_no_write(discovery_panel, name, has_copy, request):
    driven, path = discovery_panel.driven, f"/clusters/{name}/recover/"
    if has_copy:
        request.getfixturevalue("nas")
    (only,) = create(discovery_panel, "local", name, size=1)
    record(driven, name)
    put(only, "key-1")
    taken = snapshot(driven, name)
    # Otherwise, the daily verification may find the damage before the recovery does.
    assert attempt(driven, f"/snapshots/{taken}/verify/")["state"] == "succeeded"
    last = put(only, "key-2")
    until(lambda: window(driven, name)["ranges"][-1]["last_revision"] == last)
    damage(driven, taken, ["nas"] if has_copy else [])
    lose_process(driven.panel, name, "etcd1")
    until(lambda: driven.ask("POST", f"{path}?dry_run=true", {})[1]["snapshot"])

    if not has_copy:
        done = attempt(driven, path, confirm=name, accept=["from_snapshot"])
        assert f"copy of snapshot {taken[:8]}." in done["advice"]
    recover(driven, name, accept=["from_snapshot"])

    assert keys(driven, name) == {b"key-1", b"key-2"}
    driven.ask(
        "PATCH",
        f"/clusters/{name}/snapshots/schedule/",
        {"continuous": False, "accept": ["less_protection"]},
    )
