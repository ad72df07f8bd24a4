"""Fixtures that run management commands against the fake world."""

from tests.engine.conftest import host, shared_world, world  # noqa: F401 (fixtures)
from tests.management.conftest import (  # noqa: F401 (fixtures)
    _in_english,
    create,
    manage,
    worker,
)
