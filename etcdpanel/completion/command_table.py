"""The commands and their arguments, cached until the installed code changes."""

import json
import os
import sys
import zlib
from contextlib import suppress
from pathlib import Path
from typing import TypedDict

from etcdpanel.home import write_private
from etcdpanel.installation import PACKAGE, ROOT
from etcdpanel.remote.fingerprint import compute_code_stamp

# The folders that declare commands and arguments.
_SOURCES = (PACKAGE, ROOT / "clusters/management", ROOT / "clusters/core")


class Argument(TypedDict):
    """An option, or a positional argument if it has no `flags`."""

    flags: list[str]
    help: str
    takes_value: bool
    repeats: bool
    choices: list[str]
    is_cluster: bool
    is_path: bool


class CommandEntry(TypedDict):
    """A noun or a command. Without a `summary`, its name is not offered."""

    summary: str
    arguments: list[Argument]
    # Whether a cluster's name may precede the ID that is its first argument
    has_owner: bool


def load_command_table() -> dict[str, CommandEntry]:
    """Return the table by command name. Without a current cache, this takes seconds."""
    path, stamp = _get_cache_path(), compute_code_stamp(_SOURCES)
    with suppress(OSError, ValueError, LookupError, TypeError):
        cached = json.loads(path.read_bytes())
        if cached["stamp"] == stamp:
            return dict(cached["commands"])
    commands = _build_table()
    with suppress(OSError):
        write_private(path, json.dumps({"stamp": stamp, "commands": commands}))
    return commands


def _get_cache_path() -> Path:
    """Return one file per installation, outside the home, which may not exist."""
    folder = Path(os.environ.get("XDG_CACHE_HOME", ""))
    if not folder.is_absolute():
        folder = Path.home() / ".cache"
    return folder / "etcdpanel" / f"completion-{zlib.crc32(bytes(ROOT)):08x}.json"


def _build_table() -> dict[str, CommandEntry]:
    """Read the parsers in English, with default settings and a temporary home."""
    import subprocess
    import tempfile

    inherited = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("ETCDPANEL_", "DJANGO_"))
    }
    with tempfile.TemporaryDirectory() as home:
        own = {
            "ETCDPANEL_HOME": home,
            "DJANGO_SETTINGS_MODULE": "etcdpanel.settings",
            "LC_ALL": "C",
        }
        output = subprocess.check_output(
            [sys.executable, "-m", "etcdpanel.completion.parsers"],
            env=inherited | own,
            cwd=ROOT,  # `-m` must not import from the user's current folder
            stdin=subprocess.DEVNULL,
        )
    return dict(json.loads(output))
