"""Two panels shared by several modules; each test leaves them healthy."""

import pytest

from tests.faults.panel.breakable_panel import TIMEOUT, breakable, database
from tests.faults.panel.private_servers import own_redis
from tests.up.panels import until

KILL_POINTS = (
    "check_host.before_intent",
    "create_volume.after_call",
    "create_member.after_call",
    "start_member.after_call",
    "await_health.after_intent",
)
# A worker hangs here until the test releases it.
HELD = "create_member.before_call"
# The same, before anything is created.
CHECK = "check_host.after_intent"
FAILPOINTS = (
    f"{HELD}=hang",
    f"{CHECK}=hang",
    *(f"{failpoint}=kill" for failpoint in KILL_POINTS),
)


@pytest.fixture(scope="session")
def _embedded(tmp_path_factory):
    with breakable(tmp_path_factory.mktemp("embedded"), *FAILPOINTS) as panel:
        yield panel


@pytest.fixture(scope="session")
def _production(tmp_path_factory):
    folder = tmp_path_factory.mktemp("production")
    with own_redis(folder) as broker, database() as url:
        broker.start()
        with breakable(folder, *FAILPOINTS, database=url, broker=broker.url) as panel:
            yield panel


@pytest.fixture
def embedded(_embedded):
    """SQLite and the embedded broker, as `make run` starts it."""
    yield from _use_and_heal(_embedded)


@pytest.fixture
def production(_production):
    """PostgreSQL and a real Redis."""
    yield from _use_and_heal(_production)


def _use_and_heal(panel):
    until(panel.is_worker_ready, TIMEOUT)
    yield panel
    panel.heal()


@pytest.fixture(params=["embedded", "production"])
def either(request):
    return request.getfixturevalue(request.param)
