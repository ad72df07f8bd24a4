"""A host that hangs delays only the work that needs its answer."""

from contextlib import closing
from threading import Thread

import pytest
from django.db import connection

from clusters.engine import sweep
from clusters.engine.health import outdated_definition
from clusters.models import Observation
from tests.engine.backups.test_recovery import (  # noqa: F401 (fixtures)
    away,
    other,
    other_world,
    recover,
)
from tests.engine.health.test_outdated_definition import back_up
from tests.up.panels import until


@pytest.fixture
def short_wait(monkeypatch):
    monkeypatch.setattr(outdated_definition, "OTHER_HOST_SECONDS", 0.05)


def test_a_create_does_not_wait_for_another_host(
    host,
    other,  # noqa: F811
    other_world,  # noqa: F811
    create,
    finish,
    short_wait,
):
    other_world.hang("find_all", 120)
    try:
        assert finish(create()).state == "succeeded"
        until(other_world.hanging)
    finally:
        other_world.let_go()


@pytest.mark.guarantee
def test_a_delete_waits_for_a_slow_host_with_members_that_the_database_lacks(
    away,  # noqa: F811
    other_world,  # noqa: F811
    delete,
    finish,
    short_wait,
):
    backup = back_up()
    recover(finish)
    backup.put_back()
    away.start_engine()
    sweep.check_hosts()
    before, operation = away.things(), delete()
    other_world.hang("find_all", 1, times=20)

    assert finish(operation).code == "definition_outdated"
    assert away.things() == before


def test_hosts_are_checked_while_another_hangs(host, other, other_world):  # noqa: F811
    Observation.objects.all().delete()
    other_world.hang("facts", 120)

    def check():
        with closing(connection):  # on PostgreSQL, it would fail a later test
            sweep.check_hosts()

    checks = Thread(target=check)
    checks.start()
    try:
        until(other_world.hanging)
        until(Observation.objects.filter(host=host).exists)
    finally:
        other_world.let_go()
        checks.join()
