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

# The first process of a run sets it to the name of the host's network namespace, or to
# UNAVAILABLE. It lacks the prefix ETCDPANEL_, which tests remove from environments.
VARIABLE = "TESTS_ISOLATED_FROM"
UNAVAILABLE = "unavailable"
# Besides pytest, these need no namespace: `make test` and `make docs`.
_IN_PROCESS_COMMANDS = (("tests.run", "quick"), ("tests.management.reference",))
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
        with namespaces.NETWORK.open() as host_file, namespaces.entered():
            _refuse_leaks(find_links_to(host_file.fileno()))
            hide_files()
    except namespaces.UnavailableError as error:
        host = UNAVAILABLE
        _continue_without_namespace(str(error))
    replace_environment()
    os.environ[VARIABLE] = host


def _continue_without_namespace(reason: str) -> None:
    command = sys.orig_argv
    after_module = tuple(command[command.index("-m") + 1 :] if "-m" in command else ())
    if Path(sys.argv[0]).name == "pybabel":  # `make translations`
        return
    if "_pytest.config" not in sys.modules and not any(
        after_module[: len(words)] == words for words in _IN_PROCESS_COMMANDS
    ):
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
