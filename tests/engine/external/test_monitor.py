"""The monitor checks external clusters, each on its own."""

from threading import Event

import pytest
from django.db import connection

from clusters.core.external.survey import Survey
from clusters.engine.external import health_check
from clusters.engine.monitor.loop import Monitor
from clusters.models import Observation
from tests.engine.external.rows import store_external
from tests.engine.external.surveys import answers_of, check_with
from tests.engine.health.conftest import make_due
from tests.external_etcd import running_etcd
from tests.up.panels import TIMEOUT_SECONDS, until


@pytest.fixture
def monitor(transactional_db):
    monitor = Monitor(max_channels=10)
    yield monitor
    assert monitor.finish(TIMEOUT_SECONDS)
    monitor.channels.close_idle(0)
    connection.close()


def check_until_healthy(monitor, name):
    def is_healthy():
        make_due(name=name)
        monitor.tick()
        return Observation.objects.filter(cluster__name=name, status="healthy").exists()

    Observation.objects.filter(cluster__name=name).delete()
    until(is_healthy)


def test_hung_clusters_do_not_delay_another(monitor, tmp_path, monkeypatch):
    survey, release, waiting = health_check.survey_cluster, Event(), []

    def hang(settings, **arguments):
        if settings.endpoints == tuple(etcd.urls):
            return survey(settings, **arguments)
        waiting.append(settings)
        release.wait(2 * TIMEOUT_SECONDS)
        return Survey(answers=tuple(answers_of(serving=0, silent=1)))

    for number in range(8):
        check_with(f"hung-{number}", answers_of())
    monkeypatch.setattr(health_check, "survey_cluster", hang)
    with running_etcd(tmp_path) as etcd:
        try:
            until(lambda: monitor.tick() or len(waiting) == 8)
            store_external("prod", etcd.settings)
            check_until_healthy(monitor, "prod")
        finally:
            release.set()
