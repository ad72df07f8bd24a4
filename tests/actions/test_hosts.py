"""Another engine at the address of a host is accepted by a person, or not at all."""

import pytest

from clusters import actions
from clusters.core.errors import NotFoundError, PanelError
from clusters.engine import watch
from clusters.models import Host
from clusters.models.operation import Via
from tests import builders

SHELL = actions.Actor(user=None, via=Via.COMMAND)
FIRST, SECOND = builders.facts(engine_id="one"), builders.facts(engine_id="two")


@pytest.fixture
def docker(db):
    host = builders.host_row()
    builders.cluster_row("a", host=host, members=1)
    return host


def test_the_first_engine_that_is_seen_is_the_one_from_then_on(docker):
    watch._store_engine_id(docker, FIRST)
    assert Host.objects.get().engine_id == "one"


def test_an_accepted_engine_is_taken_at_the_next_look(docker):
    watch._store_engine_id(docker, FIRST)
    actions.accept_engine(SHELL, "docker")
    assert Host.objects.get().engine_id == ""
    watch._store_engine_id(Host.objects.get(), SECOND)
    assert Host.objects.get().engine_id == "two"


def test_a_host_that_is_not_there_can_not_accept(db):
    with pytest.raises(NotFoundError):
        actions.accept_engine(SHELL, "none")


def test_who_was_disabled_accepts_nothing(docker, ann):
    watch._store_engine_id(docker, FIRST)
    ann.is_active = False
    with pytest.raises(PanelError):
        actions.accept_engine(actions.Actor(user=ann, via=Via.REST), "docker")
    assert Host.objects.get().engine_id == "one"
