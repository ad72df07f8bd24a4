"""A remote panel's address and credentials, and the saved logins."""

import ipaddress
import json
import os
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from etcdpanel.remote.errors import usage_error


class Target(NamedTuple):
    """A panel, and how to connect to it."""

    url: str
    token: str = ""
    ca_file: str = ""
    allow_http: bool = False

    def __repr__(self) -> str:
        return f"Target({self.url})"


class SavedLogins(NamedTuple):
    """The logins by URL, in the order in which they were made."""

    targets: dict[str, Target]

    @property
    def latest(self) -> Target | None:
        return next(reversed(self.targets.values()), None)


def normalize_url(url: str) -> str:
    """Return the URL without a trailing slash or `/api/v1`."""
    try:
        parts = urlsplit(url.strip())
        is_valid = parts.port != 0 and bool((parts.hostname or "").encode("idna"))
    except ValueError:
        is_valid = False
    if (
        not is_valid
        or parts.scheme not in {"http", "https"}
        or "@" in parts.netloc
        or parts.query
        or not all(" " < char <= "~" for char in parts.netloc + parts.path)
    ):
        # The URL is not repeated, because it may contain a password.
        raise usage_error(
            "The panel's URL is invalid.",
            "Write it like https://panel.example.com, without a user name or a query.",
        )
    path = parts.path.rstrip("/").removesuffix("/api/v1")
    return f"{parts.scheme}://{parts.netloc.lower()}{path}"


def is_loopback(host: str | None) -> bool:
    try:
        return host == "localhost" or ipaddress.ip_address(host or "").is_loopback
    except ValueError:
        return False


def logins_path() -> Path:
    configured = Path(os.environ.get("XDG_CONFIG_HOME", ""))
    # The XDG specification says to ignore a relative path.
    folder = configured if configured.is_absolute() else Path.home() / ".config"
    return folder / "etcdpanel/logins.json"


def load_logins() -> SavedLogins:
    try:
        path = logins_path()
    except RuntimeError:  # a user without a home folder, as in some containers
        return SavedLogins({})
    if not os.access(path, os.F_OK):
        return SavedLogins({})
    try:
        rows = json.loads(path.read_bytes())["logins"]
        targets = [_parse_login(row) for row in rows]
    except (OSError, ValueError, LookupError, TypeError) as error:
        raise usage_error(
            f"Cannot read the saved logins in {path}.",
            "Delete the file, then log in again.",
        ) from error
    return SavedLogins({target.url: target for target in targets})


def _parse_login(row: dict[str, Any]) -> Target:
    return Target(
        url=normalize_url(str(row["url"])),
        token=str(row["token"]),
        ca_file=str(row.get("ca_file", "")),
        allow_http=row.get("allow_http") is True,
    )


def save_logins(logins: SavedLogins) -> None:
    """Write the file with mode 0600, or remove it with the last login."""
    from etcdpanel.home import write_private

    path = logins_path()
    rows = [target._asdict() for target in logins.targets.values()]
    try:
        if rows:
            write_private(path, json.dumps({"logins": rows}, indent=2) + "\n")
        else:
            path.unlink(missing_ok=True)
    except OSError as error:
        raise usage_error(f"Cannot write {path}: {error.strerror}") from error
