"""Fixtures for the recorded homes, and for commands against the fake world."""

import pytest

from tests.engine.conftest import host, shared_world, world  # noqa: F401 (fixtures)
from tests.management.conftest import (  # noqa: F401 (fixtures)
    _in_english,
    create,
    manage,
    worker,
)
from tests.promises.opening import open_home


def pytest_generate_tests(metafunc):
    if "opened" in metafunc.fixturenames:
        metafunc.parametrize("opened", metafunc.module.HOMES, indirect=True)


@pytest.fixture(scope="package")
def opened(request):
    """Run the current panel on each of a test file's `HOMES`, once for all files.

    A home is a name, or a tuple of the arguments of `open_home`.
    """
    home = request.param
    with open_home(*(home if isinstance(home, tuple) else [home])) as driven:
        yield driven
