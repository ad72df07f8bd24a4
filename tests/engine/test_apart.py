"""A look that fails keeps the panel from no other."""

import pytest
from django.db import DataError, OperationalError

from clusters.engine import sweep, watch
from clusters.models import Cluster, Host


@pytest.fixture
def other(host):
    """A second host, which is looked at after the first."""
    return Host.objects.create(name=f"{host.name}-2", kind=host.kind)


def broken(monkeypatch, verb, first, error):
    """What fails at one; answers the names of the others that were looked at."""
    seen = []

    def look(row, *_):
        if row.name == first:
            raise error
        seen.append(row.name)

    monkeypatch.setattr(watch, verb, look)
    return seen


@pytest.mark.parametrize(
    "error", [IndexError("Names"), DataError("unsupported Unicode escape sequence")]
)
def test_one_host_that_can_not_be_understood_stops_no_look_at_others(
    host, other, monkeypatch, caplog, error
):
    seen = broken(monkeypatch, "observe_host", host.name, error)
    sweep.check_hosts()
    assert seen == [other.name]
    assert f"Observing {host.name} failed" in caplog.text


def test_one_cluster_neither(create, finish, monkeypatch):
    for name in ("a", "b"):
        finish(create(name, size=1))
    Cluster.objects.update(hands_off=True)
    seen = broken(monkeypatch, "observe_cluster", "a", KeyError("Id"))
    sweep.check_clusters()
    assert seen == ["b"]


def test_a_database_that_is_away_is_not_asked_again_for_each(host, other, monkeypatch):
    seen = broken(monkeypatch, "observe_host", host.name, OperationalError())
    with pytest.raises(OperationalError):
        sweep.check_hosts()
    assert seen == []
