"""Commands for recovery drills, their history and their schedule."""

import csv
from dataclasses import replace

import pytest

from clusters.actions.backups.drill import start_drill
from clusters.core.backups.drill import ComparedWith
from clusters.core.text import quote
from clusters.management import destinations
from clusters.management.commands import drill_cluster
from clusters.models import Destination, Operation
from tests.support import builders
from tests.support.backups.drill_results import (
    FAULTY,
    PASSED,
    SEGMENT,
    finish,
    store_result,
)


@pytest.fixture
def cluster(db):
    return builders.cluster_row("a")


@pytest.fixture
def drill(manage, cluster, monkeypatch):
    """Return a function that waits for a drill that ends with the given report."""
    Destination.objects.create(name="nas", where={"address": "/mnt/nas"})

    def run(report, *flags):
        def start_and_end(*args, **kwargs):
            finish(operation := start_drill(*args, **kwargs), report)
            return operation

        monkeypatch.setattr(drill_cluster, "start_drill", start_and_end)
        return manage("drill_cluster", "a", "--wait", *flags)

    return run


def test_passed_drill_prints_both_figures(drill, manage):
    report = (
        "The drill of a from nas passed.\n"
        "  Recovery time    12.3 s\n"
        "  Full restore     about 20 s (estimated)\n"
        "  Would have lost  600 s (10 minutes), 1 revision\n"
        "  Recovered data   1,200 keys at revision 2811\n"
        "  Downloaded       3.0 MB\n"
    )
    done = drill(PASSED)
    assert (done.code, done.err) == (0, "")
    assert done.out.startswith("Destination: nas.")
    assert done.out.endswith(report)
    assert report in manage("show_operation", "a").out


@pytest.mark.parametrize(
    ("seconds", "revisions", "text"),
    [
        (0, 0, "0 s, 0 revisions"),
        (None, None, "unknown"),
        (None, 4, "an unknown time, 4 revisions"),
        (5, None, "5 s, an unknown number of revisions"),
    ],
)
def test_unknown_loss_is_not_zero(drill, seconds, revisions, text):
    done = drill(replace(PASSED, lost_seconds=seconds, lost_revisions=revisions))
    assert f"Would have lost  {text}\n" in done.out


def test_failed_drill_exits_with_1_and_names_the_files(drill):
    report = replace(FAULTY, files=FAULTY.files * 23)
    done = drill(report)
    assert (done.code, done.err.count(f"{SEGMENT} is missing")) == (1, 20)
    assert "and 3 more" in done.err
    done = drill(report, "--json")
    file = {"name": SEGMENT, "fault": "missing", "is_here": True}
    assert (done.code, done.json()["drill"]["files"]) == (1, [file] * 23)


def test_unknown_destination_starts_nothing(drill):
    assert drill(PASSED, "--destination", "other").code == 2
    assert not Operation.objects.exists()


def test_history_says_what_was_not_compared_and_exports_text(manage, cluster):
    unchecked = {"compared_with": ComparedWith.NOTHING, "comparison": quote("=no hash")}
    store_result(cluster, replace(PASSED, **unchecked))
    store_result(cluster, FAULTY)
    assert "=no hash" in manage("list_drills").out
    text = manage("list_drills", "--format", "csv", "--limit", "1").out
    failed, passed = csv.DictReader(text.splitlines())
    assert (failed["files"], failed["lost_seconds"]) == (f"{SEGMENT} is missing", "")
    assert (passed["comparison"], passed["lost_seconds"]) == ("'=no hash", "600.0")
    assert manage("list_drills", "--since", "soon").code == 2


def test_schedule_is_offered_with_its_size_and_changed(manage, cluster, monkeypatch):
    monkeypatch.setattr(destinations, "SYNC_TIMEOUT_SECONDS", 0.0)
    builders.snapshot_row("a", size=5 << 20)
    offer = manage("add_destination", "nas", "/mnt/nas", "--no-encryption").out
    assert "about 5.0 MB a week" in offer
    assert "schedule_drills nas" in offer
    assert not Destination.objects.get().has_weekly_drill
    assert "about 5.0 MB a week" in manage("schedule_drills", "nas").out
    assert "Weekly drills from nas are on." in manage("list_destinations").out
    assert not manage("schedule_drills", "nas", "--off", "--json").json()[
        "weekly_drill"
    ]
    added = manage(
        "add_destination", "b", "/mnt/b", "--no-encryption", "--weekly-drill", "--json"
    ).json()
    assert (added["weekly_drill"], added["weekly_drill_bytes"]) == (True, 5 << 20)
