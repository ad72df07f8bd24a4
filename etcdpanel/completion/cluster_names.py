"""The names of the clusters of the local or remote panel, for completion."""

import json
import re
from contextlib import closing
from pathlib import Path
from urllib.parse import unquote

from etcdpanel import env, home
from etcdpanel.remote.selection import select_target

TIMEOUT_SECONDS = 3
# Loading Django would take seconds. A cluster that `serves` is a discovery store.
_QUERY = "SELECT name FROM clusters_cluster WHERE serves = '' ORDER BY name"
_SQLITE = "sqlite:///"
# The shell inserts a name without quoting it.
_NAME = re.compile(r"[a-z0-9-]+")


def list_cluster_names(url: str | None) -> list[str]:
    """Return the names; none if the panel is missing, unreachable or refuses."""
    try:
        is_remote = select_target(url, "list-clusters") is not None
        names = _ask_panel(url) if is_remote else _read_database()
        return [name for name in names if _NAME.fullmatch(name)]
    except Exception:  # noqa: BLE001 (a key press must never print an error)
        return []


def _ask_panel(url: str | None) -> list[str]:
    from etcdpanel.subcommands import capture_command

    answer = capture_command(["list-clusters", "--json"], url, TIMEOUT_SECONDS)
    return sorted(cluster["name"] for cluster in json.loads(answer.stdout))


def _read_database() -> list[str]:
    url = env.secret("ETCDPANEL_DATABASE_URL")
    if url and not url.startswith(_SQLITE):
        import psycopg

        with psycopg.connect(url, connect_timeout=TIMEOUT_SECONDS) as server:
            return [name for (name,) in server.execute(_QUERY)]
    import sqlite3

    named = unquote(url.removeprefix(_SQLITE).partition("?")[0])
    path = Path(named) if named else home.from_environment().database
    uri = f"{path.absolute().as_uri()}?mode=ro"
    with closing(sqlite3.connect(uri, uri=True, timeout=TIMEOUT_SECONDS)) as file:
        return [name for (name,) in file.execute(_QUERY)]
