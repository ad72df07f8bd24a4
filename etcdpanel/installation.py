"""Detection of the installation type: repository checkout or installed package.

The two differ in the location of templates and the default home, and in how commands
are invoked.
"""

import os
import sys
from pathlib import Path

PACKAGE = Path(__file__).resolve().parent
ROOT = PACKAGE.parent
# A built package contains the templates and docs; a checkout has them at the top level.
IS_PACKAGE = (PACKAGE / "templates").is_dir()
TEMPLATES = (PACKAGE if IS_PACKAGE else ROOT) / "templates"
MANUAL = (PACKAGE if IS_PACKAGE else ROOT) / "docs"
DEPLOY_FILES = PACKAGE / "deploy"  # `deploy` in a checkout links to it

LAUNCHER_COMMANDS = ("run", "demo", "stop", "demo-clean")
SERVER_COMMANDS = ("prepare", "web", "worker", "scheduler", "write-deploy-files")
LOGIN_COMMANDS = ("login", "logout")


def default_home() -> Path:
    """Return `var` in a checkout, otherwise the system's user data folder."""
    if not IS_PACKAGE:
        return ROOT / "var"
    if sys.platform == "darwin":
        return Path.home() / "Library/Application Support/etcdpanel"
    xdg_data_home = Path(os.environ.get("XDG_DATA_HOME", ""))
    # The XDG specification says to ignore a relative path.
    data = (
        xdg_data_home if xdg_data_home.is_absolute() else Path.home() / ".local/share"
    )
    return data / "etcdpanel"


def format_invocation(command: str) -> str:
    """Return the command line that runs `command` in this installation."""
    if IS_PACKAGE:
        return f"etcdpanel {command}"
    if command in LAUNCHER_COMMANDS:
        return f"make {command}"
    return f".venv/bin/python manage.py {command}"
