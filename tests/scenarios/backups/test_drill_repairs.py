"""On a whole panel, a drill names each faulty file and passes after its next step."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from clusters.core.backups.change_log import Segment
from etcdpanel.home import ROOT
from tests.scenarios.backups.test_continuous_backup import find_recorders, record
from tests.scenarios.backups.test_destinations import another_panel, copies
from tests.scenarios.changes import endpoints
from tests.scenarios.panels import ports, unique
from tests.support.backups.key_files import flip_byte
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.up.panels import until


@pytest.fixture
def own_panel(tmp_path):
    """Another cluster's snapshot would start a sync, which replaces missing copies."""
    with another_panel(tmp_path / "panel") as driven:
        yield driven


def run(driven, command):
    return subprocess.run(
        [sys.executable, "-m", *command.split()],
        env=driven.panel.environment,
        cwd=ROOT,
        capture_output=True,
        text=True,
        timeout=300,
        check=False,
    )


def drill(driven, name):
    done = run(driven, f"etcdpanel cluster drill {name} --wait --json")
    report = json.loads(done.stdout).get("drill")
    assert report, done.stdout + done.stderr
    assert (done.returncode == 0) == report["passed"]
    return report


def follow_advice(driven, report):
    (command,) = re.findall(r"\((etcdpanel [^)]+)\)", report["advice"])
    done = run(driven, command)
    assert done.returncode == 0, done.stderr


def list_segments(folder):
    """Return the last revision and the file of each segment with changes."""
    found = (
        (Segment.parse(file.stem), file) for file in folder.glob("*/changes/*.age")
    )
    return sorted((one.last, file) for one, file in found if not one.is_empty)


def back_up(driven, name, folder):
    """Copy a snapshot and a log to the folder, and return the last revision."""
    body = {"name": "offsite", "address": str(folder), "passphrase": "correct horse"}
    assert driven.ask("POST", "/destinations/", body)[0] == 201
    record(driven, name)
    until(lambda: copies(driven))
    with ContinuousWriter(endpoints(driven, name)).going_on() as writes:
        until(lambda: len(list_segments(folder)) >= 2)
    last = 1 + len(writes.kept)
    until(lambda: list_segments(folder)[-1][0] >= last)
    # Or a merge could replace the faulty segment.
    driven.ask(
        "PATCH",
        f"/clusters/{name}/snapshots/schedule/",
        {"continuous": False, "accept": ["less_protection"]},
    )
    until(lambda: not find_recorders(driven.panel))
    return last


def list_unmerged(folder):
    """Leave out the parts of a merged segment, which stay for a minute."""
    files = {Segment.parse(file.stem): file for _, file in list_segments(folder)}
    return [
        file
        for one, file in files.items()
        if not any(
            other != one and other.since <= one.since and one.until <= other.until
            for other in files
        )
    ]


def test_a_drill_names_each_faulty_file_and_passes_after_its_next_step(
    own_panel, tmp_path
):
    driven, name = own_panel, unique("drill")
    driven.succeeded(
        driven.create(name, "local", size=1, accept=["size_one"], **ports(1))
    )
    (folder := tmp_path / "offsite").mkdir()
    last = back_up(driven, name, folder)
    first = drill(driven, name)
    assert (first["passed"], first["revision"]) == (True, last), first
    segments = list_unmerged(folder)

    for damage, file, fault in (
        (Path.unlink, segments[0], "missing"),
        (Path.unlink, segments[-1], "missing"),
        (flip_byte, segments[-1], "damaged"),
        (flip_byte, max(folder.glob("*/*.db.age")), "damaged"),
        (Path.unlink, folder / "etcdpanel-key.age", "missing"),
    ):
        damage(file)
        failed, path = drill(driven, name), str(file.relative_to(folder))
        assert not failed["passed"], path
        assert failed["files"] == [{"name": path, "fault": fault, "is_here": True}]
        assert path in failed["explanation"]

        follow_advice(driven, failed)
        passed = drill(driven, name)
        assert (passed["passed"], passed["revision"]) == (True, last), passed
        assert (passed["compared_with"], passed["lost_revisions"]) == ("cluster", 0)

    snapshot = max(folder.glob("*/*.db.age"))
    flip_byte(snapshot)
    for file in tmp_path.glob(f"panel/**/snapshots/*/{Path(snapshot.stem).stem}.*"):
        file.unlink()
    until(lambda: not driven.get("/snapshots/")["results"][0]["is_here"])
    lost, count = drill(driven, name), copies(driven)
    assert lost["code"] == "drill_files_lost"
    follow_advice(driven, lost)
    until(lambda: (copies(driven) or 0) > count)
    assert drill(driven, name)["passed"]
    driven.succeeded(driven.delete(name))
