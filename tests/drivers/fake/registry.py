"""Fake discovery registry: tokens, their sizes and registrations."""

import secrets
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urlsplit

VERSION = "3.5.36"
_V2_KEYS = "/v2/keys"
_PREFIX = "/_etcd/registry"


@dataclass
class Token:
    size: str | None = None
    # Name and peer URLs by member ID, in order of registration.
    registered: dict[str, tuple[str, list[str]]] = field(default_factory=dict)


class Registry:
    """Store for all tokens of a world: v2, v3 and public."""

    def __init__(self) -> None:
        self.tokens: dict[str, Token] = {}
        self.stopped = False
        self.held: set[str] = set()  # instances blocked from registering

    def token(self, path: str) -> Token | None:
        return self.tokens.get(path_of(path))

    def inspect(self, path: str) -> dict[str, Any] | None:
        found = self.token(path)
        if found is None:
            return None
        entries = found.registered.items()
        return {
            "size": found.size,
            "registrations": [
                {"member_id": i, "name": name, "peer_urls": urls}
                for i, (name, urls) in entries
            ],
        }

    def write_size(self, path: str, size: str) -> None:
        self.tokens.setdefault(path_of(path), Token()).size = size

    def delete_token(self, path: str) -> None:
        self.tokens.pop(path_of(path), None)

    def create_token(self, size: int) -> str:
        """Create a token like the public service: a path of 32 hex digits."""
        path = f"/{secrets.token_hex(16)}"
        self.write_size(path, str(size))
        return path


def path_of(where: str) -> str:
    """Normalize a token URL, path or bare token to its key."""
    path = urlsplit(where).path.rstrip("/").removeprefix(_V2_KEYS)
    return path if path.startswith("/") else f"{_PREFIX}/{path}"
