"""A changed Docker engine at a host's address must be accepted by a user."""

import pytest

from clusters import actions
from clusters.core.errors import NotFoundError, PanelError
from clusters.engine.health import host_check
from clusters.models import Host
from clusters.models.operation import Via
from tests.support import builders

pytestmark = pytest.mark.quick

COMMAND_ACTOR = actions.Actor(user=None, via=Via.COMMAND)
FIRST, SECOND = builders.facts(engine_id="one"), builders.facts(engine_id="two")


@pytest.fixture
def docker(db):
    host = builders.host_row()
    builders.cluster_row("a", host=host, members=1)
    return host


def test_first_observed_engine_id_is_stored(docker):
    host_check._store_identity(docker, FIRST)
    assert Host.objects.get().engine_id == "one"


def test_accepted_engine_is_stored_by_the_next_health_check(docker):
    host_check._store_identity(docker, FIRST)
    actions.accept_engine(COMMAND_ACTOR, "docker")
    assert Host.objects.get().engine_id == ""
    host_check._store_identity(Host.objects.get(), SECOND)
    assert Host.objects.get().engine_id == "two"


def test_accepting_the_engine_of_an_unknown_host_is_not_found(db):
    with pytest.raises(NotFoundError):
        actions.accept_engine(COMMAND_ACTOR, "none")


def test_inactive_user_cannot_accept_an_engine(docker, ann):
    host_check._store_identity(docker, FIRST)
    ann.is_active = False
    with pytest.raises(PanelError):
        actions.accept_engine(actions.Actor(user=ann, via=Via.REST), "docker")
    assert Host.objects.get().engine_id == "one"


def test_an_unreachable_engine_keeps_the_release_that_opens_loopback_ports(db):
    host = builders.host_row(engine="Docker Engine 20.10.24, API 1.41")

    kept = host_check._with_last_address(host, builders.facts(usable=False))

    assert kept.leaks_loopback_ports
