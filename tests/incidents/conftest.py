"""The fake world of the engine's tests."""

from tests.engine.conftest import (  # noqa: F401
    _own_home,
    arrange,
    create,
    finish,
    form,
    host,
    saving_works,
    shared_world,
    state_cache,
    world,
)
from tests.web.conftest import visitor  # noqa: F401
