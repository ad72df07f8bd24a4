"""A drill survives a killed worker at each step, and leaves no decrypted data."""

import pytest

from tests.scenarios.backups.test_continuous_backup import record
from tests.scenarios.backups.test_destinations import copies
from tests.scenarios.backups.test_restore_kills import NEWEST, write
from tests.scenarios.changes import submit_and_wait
from tests.scenarios.engineless import engineless_panel
from tests.scenarios.panels import ports
from tests.up.panels import until

POINTS = [
    f"{step}_backup.{boundary}"
    for step in ("fetch", "replay", "restore", "compare")
    for boundary in ("before_call", "after_call")
]


@pytest.fixture
def driven(tmp_path):
    armed = ";".join(f"{point}=kill@{tmp_path / point}" for point in POINTS)
    with engineless_panel(tmp_path, NEWEST, ETCDPANEL_FAILPOINTS=armed) as driven:
        yield driven


def test_a_drill_passes_although_its_worker_is_killed_at_each_step(driven, tmp_path):
    driven.succeeded(driven.create("shop", "local", **ports(3)))
    (nas := tmp_path / "nas").mkdir()
    body = {"name": "offsite", "address": str(nas), "passphrase": "correct horse"}
    assert driven.ask("POST", "/destinations/", body)[0] == 201
    record(driven, "shop")
    write(driven, "shop", "key")
    until(lambda: copies(driven) and list(nas.glob("*/changes/*_2_2_*.age")))
    for point in POINTS:
        (tmp_path / point).touch()

    submit_and_wait(driven, "POST", "/clusters/shop/drill/", {})

    assert not list(tmp_path.glob("*_backup.*"))
    (report,) = driven.get("/drills/")["results"]
    assert (report["revision"], report["compared_with"]) == (2, "cluster")
    until(lambda: not list(driven.panel.home.path.glob("snapshots/.drill*")))
