"""Detection of the installation type: repository checkout or installed package.

The two differ in the location of templates and the default home, and in how commands
are invoked.
"""

import os
import shlex
import sys
from pathlib import Path

PACKAGE = Path(__file__).resolve().parent
ROOT = PACKAGE.parent
# A built package contains the templates and docs; a checkout has them at the top level.
IS_PACKAGE = (PACKAGE / "templates").is_dir()
TEMPLATES = (PACKAGE if IS_PACKAGE else ROOT) / "templates"
MANUAL = (PACKAGE if IS_PACKAGE else ROOT) / "docs"
DEPLOY_FILES = PACKAGE / "deploy"  # `deploy` in a checkout links to it
IS_CONTAINER = (ROOT / ".image").exists()  # the Dockerfile creates it
# `runserver` and docker-compose.dev.yml set it, so that pages name their commands.
STARTED_BY_VARIABLE = "PANEL_STARTED_BY"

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


def format_service_command(started_by: str, service: str) -> str:
    """Return the command that starts "worker" or "redis"; "" if it is not known."""
    if started_by == "compose":
        return f"docker compose -f docker-compose.dev.yml up --detach {service}"
    if (started_by, service) != ("runserver", "worker"):
        return ""
    celery = Path(sys.executable).with_name("celery")
    if not IS_PACKAGE and celery.is_relative_to(ROOT):
        celery = celery.relative_to(ROOT)
    return f"{shlex.quote(str(celery))} -A etcdpanel worker"
