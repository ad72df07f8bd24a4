"""Real members that run as processes."""

from contextlib import ExitStack

import pytest

from tests.drivers.conftest import process_host
from tests.drivers.sites import Site, build_cluster_spec


@pytest.fixture
def site_with(tmp_path):
    with ExitStack() as stack:

        def make(line, size):
            test_host = process_host(tmp_path, line)
            site = Site(
                test_host, build_cluster_spec(test_host, size), test_host.open()
            )
            stack.callback(site.clear)
            return site

        yield make
