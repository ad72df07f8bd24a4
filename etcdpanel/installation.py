"""Where the panel's code is: in a checkout of the repository, or in a package.

The two differ in where templates and the default home are, and in what one types.
"""

import os
import sys
from pathlib import Path

PACKAGE = Path(__file__).resolve().parent
ROOT = PACKAGE.parent
# A built package carries the templates inside; in the repository they are at the top.
IS_PACKAGE = (PACKAGE / "templates").is_dir()
TEMPLATES = (PACKAGE if IS_PACKAGE else ROOT) / "templates"

LAUNCHER_COMMANDS = ("run", "demo", "stop", "demo-clean")


def default_home() -> Path:
    """Beside the code in a checkout; otherwise where the system keeps a user's data."""
    if not IS_PACKAGE:
        return ROOT / "var"
    if sys.platform == "darwin":
        return Path.home() / "Library/Application Support/etcdpanel"
    xdg_data_home = Path(os.environ.get("XDG_DATA_HOME", ""))
    # The specification ignores a relative one.
    data = (
        xdg_data_home if xdg_data_home.is_absolute() else Path.home() / ".local/share"
    )
    return data / "etcdpanel"


def format_invocation(command: str) -> str:
    """What a person types here to run that command."""
    if IS_PACKAGE:
        return f"etcdpanel {command}"
    if command in LAUNCHER_COMMANDS:
        return f"make {command}"
    return f".venv/bin/python manage.py {command}"
