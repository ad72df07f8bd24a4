"""A real panel with four machines, started once per kind of host."""

import pytest

from tests.machines.machine_set import KINDS
from tests.machines.private import start_machines
from tests.scenarios.machines.site import Site


@pytest.fixture(scope="session", params=KINDS)
def kind(request):
    return request.param


@pytest.fixture(scope="session")
def shared_site(kind, tmp_path_factory):
    """The site without cleanup after each test, for fixtures of a wider scope."""
    with start_machines(kind, 4) as machines:
        site = Site(machines, lambda: tmp_path_factory.mktemp(f"site-{kind}"))
        try:
            site.start()
            yield site
        finally:
            site.stop()


@pytest.fixture
def site(shared_site):
    """The site; afterwards, the test's clusters are deleted and its faults undone."""
    existing = shared_site.cluster_names()
    yield shared_site
    shared_site.restore(existing)
