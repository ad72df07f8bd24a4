"""A failing health check does not prevent the other checks."""

import pytest
from django.db import DataError, OperationalError

from clusters.engine import sweep
from clusters.engine.health import full_check
from clusters.models import Cluster, Host


@pytest.fixture
def other(host):
    """Return a second host, which is checked after the first."""
    return Host.objects.create(name=f"{host.name}-2", kind=host.kind)


def break_check(monkeypatch, function_name, first, error):
    """Make the check of `first` raise; return a list of the other names checked."""
    seen = []

    def fake_check(row, *_):
        if row.name == first:
            raise error
        seen.append(row.name)

    monkeypatch.setattr(full_check, function_name, fake_check)
    return seen


@pytest.mark.parametrize(
    "error", [IndexError("Names"), DataError("unsupported Unicode escape sequence")]
)
def test_failing_host_check_does_not_block_other_hosts(
    host, other, monkeypatch, caplog, error
):
    seen = break_check(monkeypatch, "observe_host", host.name, error)
    sweep.check_hosts()
    assert seen == [other.name]
    assert f"Observing {host.name} failed" in caplog.text


def test_failing_cluster_check_does_not_block_other_clusters(
    create, finish, monkeypatch
):
    for name in ("a", "b"):
        finish(create(name, size=1))
    Cluster.objects.update(hands_off=True)
    seen = break_check(monkeypatch, "observe_cluster", "a", KeyError("Id"))
    sweep.check_clusters()
    assert seen == ["b"]


def test_database_outage_aborts_the_remaining_checks(host, other, monkeypatch):
    """The hosts are checked in parallel, so only the later checks can be skipped."""
    break_check(monkeypatch, "observe_host", host.name, OperationalError())
    seen = []
    monkeypatch.setattr(sweep.superseded_data, "read_superseded_data", seen.append)
    with pytest.raises(OperationalError):
        sweep.check_hosts()
    assert seen == []
