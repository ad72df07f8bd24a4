"""The stand-in for the driver of a host that this process cannot use."""

from collections.abc import Callable
from typing import Any, NoReturn, cast

from clusters.core.errors import BackendError
from clusters.core.observed import HostFacts
from clusters.drivers.base import Driver

# The methods that never contact the host.
_OFFLINE = frozenset({"data_dir", "files_dir", "close"})


def make_unusable(driver: Driver, error: BackendError) -> Driver:
    """Return a driver with the same protocols whose calls all raise the error.

    Callers thus treat the host like any other that does not answer, and other hosts are
    unaffected.
    """

    def fail(*_args: Any, **_kwargs: Any) -> NoReturn:
        raise type(error)(error.text, code=error.code, advice=error.advice)

    def facts() -> HostFacts:
        return HostFacts(
            usable=False, code=error.code, reason=error.text, cure=error.advice
        )

    methods: dict[str, Callable[..., Any]] = {
        name: getattr(driver, name) if name in _OFFLINE else fail
        for name in dir(type(driver))
        if not name.startswith("_") and callable(getattr(type(driver), name))
    }
    methods["facts"] = facts
    members = {name: staticmethod(method) for name, method in methods.items()}
    return cast("Driver", type("UnusableDriver", (), members)())
