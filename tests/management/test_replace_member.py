"""`replace_member` and `change_cluster`."""

import sys

import pytest

from clusters.models import Cluster, Operation
from tests import builders
from tests.management.conftest import Terminal


@pytest.fixture
def cluster(db):
    return builders.observed(builders.cluster_row(), lost=["etcd2"])


def test_a_dry_run_shows_what_the_cluster_survives(manage, cluster):
    done = manage("replace_member", "a", "etcd2", "--dry-run")
    assert done.code == 0
    assert "meanwhile   2       2       0" in done.out
    assert "leave_cluster etcd2" in done.out
    assert not Operation.objects.exists()


def test_it_starts_an_operation(manage, cluster):
    done = manage("replace_member", "a", "etcd2")
    assert (done.code, Operation.objects.get().kind) == (0, "replace")
    assert "Requested: replace of a." in done.out


def test_one_that_serves_is_refused_with_the_code_that_accepts_it(manage, cluster):
    done = manage("replace_member", "a", "etcd1", "--json")
    assert done.code == 2
    assert "member_not_lost" in done.out


def test_at_a_terminal_it_asks(manage, cluster, monkeypatch):
    builders.observed(cluster)
    monkeypatch.setattr(sys, "stdin", Terminal("y\n"))
    monkeypatch.setattr("clusters.management.consent.is_interactive", lambda _: True)
    done = manage("replace_member", "a", "etcd1")
    assert "Replace it anyway? [y/N] " in done.out
    assert Operation.objects.get().request["accept"] == ["member_not_lost"]


def test_what_the_panel_does_by_itself_is_changed_and_said(manage, cluster):
    done = manage("change_cluster", "a", "--replace-after", "15", "--repair", "off")
    assert done.out.splitlines() == [
        "Automatic repair is paused",
        "Lost members are replaced after 15 min",
    ]
    done = manage("change_cluster", "a", "--replace-after", "never")
    assert "only on request" in done.out
    assert Cluster.objects.get().hands_off


def test_minutes_that_cannot_be_are_bad_input(manage, cluster):
    done = manage("change_cluster", "a", "--replace-after", "0")
    assert (done.code, done.err) == (
        2,
        "replace_after: Choose from 1 to 1440 minutes.\n",
    )
