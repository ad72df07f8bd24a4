"""Entry point of `etcdpanel`: the launcher, the remote client and local commands.

Django is loaded only when needed, because `etcdpanel run` lives as long as the panel.
"""

# These load inside `main`, where a Ctrl-C prints no traceback.
__lazy_modules__ = [
    "clusters.core.command_lookup",
    "etcdpanel.installation",
    "etcdpanel.pipes",
    "etcdpanel.remote.errors",
    "etcdpanel.up.console",
    "pathlib",
    "platform",
    "signal",
]

import os
import platform
import signal
import sys
from pathlib import Path

from clusters.core.command_lookup import is_help_or_noun, resolve_words
from etcdpanel import __version__
from etcdpanel.installation import LAUNCHER_COMMANDS
from etcdpanel.pipes import run_with_streams
from etcdpanel.remote.errors import INTERRUPTED
from etcdpanel.up.console import print_error

# A verb before its noun, where the verb alone is a command of the launcher or of Django
_SWAPPED = (["stop", "member"], ["test", "channel"])
# Django's runner would find none of them.
_USE_MAKE_TEST = (
    "The tests use pytest. In a checkout, run `make test`, or for one file: "
    ".venv/bin/python -m pytest FILE"
)


def main() -> int:
    try:
        if os.getuid() == 0:
            from etcdpanel.demote import demote_if_locked_out

            demote_if_locked_out()
        return run_with_streams(_dispatch)
    except KeyboardInterrupt:
        # A calling shell script stops only if the signal has ended the process.
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        signal.raise_signal(signal.SIGINT)
        return INTERRUPTED  # a container's first process survives it


def _dispatch() -> int:  # noqa: PLR0911 (one for each kind of command)
    program, *args = sys.argv
    name = "manage.py" if Path(program).name == "manage.py" else "etcdpanel"
    if args[:2] in _SWAPPED:
        from etcdpanel.suggestions import report_unknown_command

        report_unknown_command(name, args)
        return 1
    if args[:1] == ["test"]:
        print_error(_USE_MAKE_TEST)
        return 2
    # `help run` is `run --help`.
    if args[:1] == ["help"] and hyphenate(args[1:2]) in LAUNCHER_COMMANDS:
        args = [args[1], "--help"]
    if hyphenate(args[:1]) in LAUNCHER_COMMANDS:
        from etcdpanel.up.__main__ import main as launch

        return launch(args)
    from etcdpanel.standalone import run_standalone

    if (code := run_standalone(args)) is not None:
        return code
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "etcdpanel.settings")
    # Shell completion is left to Django, which knows all commands.
    if "DJANGO_AUTO_COMPLETE" not in os.environ and (
        output := get_help_or_version(name, args)
    ):
        sys.stdout.write(output)
        return 0
    from etcdpanel.remote.dispatch import run_remotely

    if (code := run_remotely(name, args)) is not None:
        return code
    is_help = args[:1] == ["help"]
    return _run_here(name, [*args[:is_help], *resolve_words(args[is_help:])])


def _run_here(name: str, args: list[str]) -> int:
    from etcdpanel.management_utility import execute
    from etcdpanel.remote.dispatch import report_invalid_argument

    try:
        return execute([name, *args])
    except UnicodeEncodeError:
        # Not checked beforehand, because a file's name may have any bytes.
        if (code := report_invalid_argument(args)) is None:
            raise
        return code


def hyphenate(args: list[str]) -> str:
    return "".join(args).replace("_", "-")


def get_help_or_version(name: str, args: list[str]) -> str:
    """Return the help or version text if `args` asks for it, otherwise "".

    Does not load Django, so it works even with invalid settings.
    """
    if is_help_or_noun(args):
        from clusters.core.printed_commands import with_program
        from etcdpanel.help_page import render_help
        from etcdpanel.invocation import find_program

        return with_program(render_help(name, args), find_program())
    # `manage.py --version` prints Django's version, as usual.
    if args in (["--version"], ["version"]) and name == "etcdpanel":
        from importlib.metadata import version

        python = platform.python_version()
        return (
            f"etcdpanel {__version__} (Django {version('django')}, Python {python})\n"
        )
    return ""
