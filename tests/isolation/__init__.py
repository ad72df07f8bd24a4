"""Keep a run away from other machines and from the developer's credentials.

tests/testbed/README.md describes the rules. This package uses only the standard
library, because the test bed imports it with the system's Python.
"""

import atexit
import os
import sys
from pathlib import Path

from tests.isolation import namespaces
from tests.isolation.credentials import hide_files, replace_environment
from tests.isolation.leaks import find_default_routes, find_links_to

# Names the host's network namespace, or is UNAVAILABLE; set by a run's first process.
# The name lacks the prefix ETCDPANEL_, because tests remove such variables.
VARIABLE = "TESTS_ISOLATED_FROM"
UNAVAILABLE = "unavailable"
# Words of the command lines of `make test` and `make docs`.
_COMMANDS_WITHOUT_NAMESPACE = ({"tests.run", "quick"}, {"tests.management.reference"})
REFUSAL = (
    "This needs a network namespace, so that it cannot reach other machines. Run it on "
    "Linux, as root or with unprivileged user namespaces"
)


def isolate() -> None:
    """Enter the namespaces, unless a parent process has; exit if they have a leak."""
    if VARIABLE not in os.environ:
        _begin_run()
    if is_isolated():
        _refuse_leaks(find_leaks())


def is_isolated() -> bool:
    return os.environ[VARIABLE] != UNAVAILABLE


def find_leaks() -> list[str]:
    if str(namespaces.NETWORK.readlink()) == os.environ[VARIABLE]:
        return ["it is the host's namespace"]
    return find_default_routes()


def _begin_run() -> None:
    try:
        namespaces.require_support()
        host = str(namespaces.NETWORK.readlink())
        with (
            namespaces.NETWORK.open() as host_file,
            namespaces.enter_with_mount_rights(),
        ):
            _refuse_leaks(find_links_to(host_file.fileno()))
            hide_files()
    except namespaces.UnavailableError as error:
        host = UNAVAILABLE
        _continue_without_namespace(str(error))
    replace_environment()
    os.environ[VARIABLE] = host


def _continue_without_namespace(reason: str) -> None:
    if Path(sys.argv[0]).name == "pybabel":  # `make translations`
        return
    is_pytest, given = "_pytest.config" in sys.modules, set(sys.orig_argv)
    if not (is_pytest or any(given >= words for words in _COMMANDS_WITHOUT_NAMESPACE)):
        sys.exit(f"{REFUSAL} ({reason}).")
    # At the end, because pytest discards what is printed while it starts.
    notice = f"This run had no network namespace to keep it on this machine ({reason})."
    atexit.register(print, notice, file=sys.__stderr__)


def _refuse_leaks(leaks: list[str]) -> None:
    if leaks:
        sys.exit(
            f"The tests' network namespace is not isolated: {'; '.join(leaks)}. Unset "
            f"{VARIABLE}, and restart the test bed with tests/testbed/down and up."
        )
