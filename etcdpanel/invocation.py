"""How a new shell, in any folder, runs this panel's commands.

A checkout puts no `etcdpanel` on the PATH. The launcher then writes `bin/etcdpanel`
into the home, with that home and its settings, and every printed line names that file.
"""

import os
import shlex
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

from etcdpanel import env, installation
from etcdpanel import home as panel_home
from etcdpanel.home import Home, write_private

PROGRAM = "etcdpanel"
VARIABLE = "ETCDPANEL_COMMAND"
_MAKE = f"make -C {shlex.quote(str(installation.ROOT))}"
# The script holds no secret. Without these, a command would work on other data.
_REQUIRED_SECRETS = (
    "ETCDPANEL_DATABASE_URL",
    "ETCDPANEL_REDIS_URL",
    "ETCDPANEL_SECRET_KEY",
    "ETCDPANEL_SECRET_KEY_FALLBACKS",
)
_OMITTED = (
    *("ETCDPANEL_HOME", "ETCDPANEL_OIDC_CLIENT_SECRET"),
    *("ETCDPANEL_ADMIN_PASSWORD", "ETCDPANEL_ADMIN_PASSWORD_FILE"),
    *("ETCDPANEL_URL", "ETCDPANEL_TOKEN", "ETCDPANEL_CA_FILE", "ETCDPANEL_ALLOW_HTTP"),
)


def find_program() -> str:
    """Return the shell words that run `etcdpanel` against this process's home."""
    if _is_given():
        return env.text(VARIABLE, default=PROGRAM)
    try:
        home = panel_home.from_environment()
    except RuntimeError:  # a user without a home folder
        return PROGRAM
    if os.access(home.script, os.X_OK):
        found = shutil.which(PROGRAM)
        is_linked = found is not None and home.script.samefile(found)
        return PROGRAM if is_linked else shlex.quote(str(home.script))
    return _with_home(_format_direct_program())


def format_invocation(command: str) -> str:
    """Return the command line that runs `command` in this installation."""
    return f"{find_program()} {command}"


def format_start(command: str) -> str:
    """Return the line that starts another panel, to be preceded by its settings."""
    if installation.IS_PACKAGE:
        return f"{PROGRAM if _is_given() else _format_direct_program()} {command}"
    if command in installation.LAUNCHER_COMMANDS:
        return f"{_MAKE} {command}"
    return f"{_format_direct_program()} {command}"


def format_make(targets: str) -> str:
    """Return the line that makes a checkout's targets for this home."""
    return _with_home(f"{_MAKE} {targets}")


def write_script(home: Home) -> None:
    """Write the home's `bin/etcdpanel`, unless printed lines work without it."""
    if not _is_given():
        write_private(home.script, "\n".join([*_script_lines(home), ""]), mode=0o700)


def _is_given() -> bool:
    """Return whether a setting names the program, or its package put it on the PATH."""
    if env.is_set(VARIABLE) or installation.IS_CONTAINER:
        return True
    return installation.IS_PACKAGE and shutil.which(PROGRAM) is not None


def _format_direct_program() -> str:
    """Return the program without the script, which only the launcher writes."""
    if installation.IS_PACKAGE:
        return shlex.join([sys.executable, "-P", "-m", PROGRAM])
    return shlex.join([sys.executable, str(installation.ROOT / "manage.py")])


def _with_home(line: str) -> str:
    if not env.is_set("ETCDPANEL_HOME"):
        return line
    path = panel_home.from_environment().path
    return f"ETCDPANEL_HOME={shlex.quote(str(path))} {line}"


def _script_lines(home: Home) -> Iterator[str]:
    yield "#!/bin/sh"
    yield "# `etcdpanel` for this home. The panel rewrites it at each start."
    yield f'[ "$0" -ef {shlex.quote(str(home.script))} ] || {{'
    yield '  echo "This home was moved or copied. Start its panel once." >&2; exit 1; }'
    yield f"export ETCDPANEL_HOME={shlex.quote(str(home.path))}"
    for name, value in sorted(os.environ.items()):
        if not name.startswith("ETCDPANEL_") or not name.isidentifier():
            continue
        if name in _REQUIRED_SECRETS and value:
            yield f': "${{{name}_FILE:-${{{name}:?set it as for the panel}}}}"'
        elif name not in _OMITTED and not _has_password(value):
            setting = f"{name}={shlex.quote(_make_absolute(name, value))}"
            yield f'[ -n "${{{name}+set}}" ] || export {setting}'
    if not installation.IS_PACKAGE:
        yield f"export PYTHONPATH={shlex.quote(str(installation.ROOT))}"
    # With -P, nothing is imported from the current folder.
    yield f'exec {shlex.quote(sys.executable)} -P -m {PROGRAM} "$@"'


def _has_password(value: str) -> bool:
    return "://" in value and "@" in value


def _make_absolute(name: str, value: str) -> str:
    """Resolve paths as the panel's processes do, which run in the top folder."""
    if not value or not name.endswith(("_FILE", "_DIRS")):
        return value
    parts = value.split(os.pathsep) if name.endswith("_DIRS") else [value]
    paths = (installation.ROOT / Path(part).expanduser() for part in parts if part)
    return os.pathsep.join(map(str, paths))
