"""Another real engine at the address of a host: told, left alone, and then accepted."""

import pytest

from clusters import actions, queries
from clusters.drivers.docker import connection
from clusters.engine import watch, wiring
from clusters.models import Host
from tests import builders, parts
from tests.drivers.docker_fronts import front
from tests.engine.conftest import ASKER
from tests.offline import REPOSITORY
from tests.up.panels import NEVER


@pytest.fixture
def at(tmp_path, transactional_db):
    """A host whose members are on the old engine, and its address."""
    path = tmp_path / "docker.sock"
    host = builders.host_row(address=f"unix://{path}", looked_at=False)
    Host.objects.update(image_repository=REPOSITORY)
    builders.cluster_row("a", host=host, members=1)
    yield path
    wiring._driver.cache_clear()


def looked_at():
    watch.observe_host(Host.objects.get())
    (view,) = queries.host_list()
    NEVER.wait(connection._VERIFY_INTERVAL)  # so that the next look is a new one
    return view


def test_an_engine_is_accepted_only_by_a_person(at):
    with front(at, parts.engine("old")):
        assert looked_at().usable
    first = Host.objects.get().engine_id
    at.unlink()
    with front(at, parts.engine("new")):
        for _ in range(2):
            view = looked_at()
            assert (view.usable, view.code) == (False, "engine_changed")
        assert Host.objects.get().engine_id == first
        actions.accept_engine(ASKER, "docker")
        assert looked_at().usable
        assert Host.objects.get().engine_id not in {"", first}
        wiring.driver_for(Host.objects.get()).close()
