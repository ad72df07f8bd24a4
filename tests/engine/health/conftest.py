"""A health monitor that the test drives one round at a time."""

from datetime import timedelta

import pytest
from django.db import connection
from django.db.models.functions import Now

from clusters.engine.health import claims
from clusters.engine.monitor.loop import Monitor
from clusters.models import Cluster
from tests.up.panels import TIMEOUT_SECONDS


def make_due(**filters):
    Cluster.objects.filter(**filters).update(next_check_at=Now() - timedelta(seconds=2))


@pytest.fixture
def monitor(host):
    monitor = Monitor(max_channels=10)
    yield monitor
    assert monitor.finish(TIMEOUT_SECONDS)
    connection.close()


@pytest.fixture
def run_round(monitor, monkeypatch):
    """Check every cluster. Listings expire between rounds, as they do in 5 s."""
    monkeypatch.setattr(claims, "MIN_INTERVAL_SECONDS", 0.001)
    monkeypatch.setattr(claims, "CHECKS_PER_SECOND", 10_000)

    def run():
        make_due()
        monitor.tick()
        assert monitor.finish(TIMEOUT_SECONDS)

    return run
