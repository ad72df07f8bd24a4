"""The command `etcdpanel`: the launcher, the panel's own commands, and Django's.

Django is loaded only when it is needed: `etcdpanel run` lives as long as the panel.
"""

import os
import platform
import sys
from pathlib import Path

from etcdpanel import __version__
from etcdpanel.installation import LAUNCHER_COMMANDS
from etcdpanel.pipes import ignore_broken_pipes

HELP_ARGUMENTS: tuple[list[str], ...] = ([], ["help"], ["--help"], ["-h"])


def main() -> int:
    ignore_broken_pipes()
    program, *args = sys.argv
    # `help run` is `run --help`.
    if args[:1] == ["help"] and hyphenate(args[1:2]) in LAUNCHER_COMMANDS:
        args = [args[1], "--help"]
    if hyphenate(args[:1]) in LAUNCHER_COMMANDS:
        from etcdpanel.up.__main__ import main as launch

        return launch(args)
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "etcdpanel.settings")
    name = "manage.py" if Path(program).name == "manage.py" else "etcdpanel"
    # A shell that completes words asks Django, which knows them all.
    if "DJANGO_AUTO_COMPLETE" not in os.environ and (
        output := get_help_or_version(name, args)
    ):
        sys.stdout.write(output)
        return 0
    from etcdpanel.utility import execute

    return execute([name, *args])


def hyphenate(args: list[str]) -> str:
    return "".join(args).replace("_", "-")


def get_help_or_version(name: str, args: list[str]) -> str:
    """What is answered without Django, if it is that; so it works with any setting."""
    if args in HELP_ARGUMENTS:
        from etcdpanel.overview import render_help

        return render_help(name)
    # `manage.py --version` is Django's version, as ever.
    if args == ["--version"] and name == "etcdpanel":
        from importlib.metadata import version

        python = platform.python_version()
        return (
            f"etcdpanel {__version__} (Django {version('django')}, Python {python})\n"
        )
    return ""
