"""A time that the recorder missed is restored, and a drill right after that passes."""

import os
import signal
from datetime import UTC, datetime

from tests.scenarios.backups import test_damaged_snapshots as damaged
from tests.scenarios.backups.test_continuous_backup import (
    find_recorders,
    record,
    window,
)
from tests.scenarios.backups.test_restore import keys
from tests.scenarios.backups.test_restore_safety import create, put, snapshot
from tests.scenarios.changes import submit_and_wait
from tests.up.panels import until

nas = damaged.nas


def test_a_time_in_a_gap_is_restored_and_drilled(discovery_panel, nas, name):
    driven, path = discovery_panel.driven, f"/clusters/{name}"
    (only,) = create(discovery_panel, "local", name, size=1)
    record(driven, name)
    (recorder,) = find_recorders(driven.panel)
    os.kill(recorder.pid, signal.SIGSTOP)
    try:
        put(only, "key-1")
        driven.await_check(name)
        at = datetime.now(UTC).isoformat()
        for later in ("key-2", "key-3"):
            put(only, later)
        snapshot(driven, name)
        submit_and_wait(driven, "POST", f"{path}/compact/", {})
    finally:
        os.kill(recorder.pid, signal.SIGKILL)
    (gap,) = until(lambda: window(driven, name)["gaps"])
    assert (gap["reason"], gap["has_revisions"]) == ("compacted", True)

    body = {"at": at, "in_place": True, "confirm": name}
    submit_and_wait(driven, "POST", f"{path}/restore/", body)
    submit_and_wait(driven, "POST", f"{path}/drill/", {})

    assert keys(driven, name) == {b"key-1"}
    driven.ask(
        "PATCH",
        f"{path}/snapshots/schedule/",
        {"continuous": False, "accept": ["less_protection"]},
    )
