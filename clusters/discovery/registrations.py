"""Parsing of member registrations and of the v2 store JSON that holds them."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from clusters.core.discovery_config import ObservedToken, Registration
from clusters.core.errors import BackendError
from clusters.core.text import quote, say
from clusters.etcd.http import PlainResponse

# Error codes of etcd's v2 store.
KEY_NOT_FOUND = 100
ALREADY_EXISTS = 105

SIZE_KEY = "/_config/size"

_SUCCESS_STATUSES = frozenset({200, 201})
_MAX_NAME_LENGTH = 255

Node = dict[str, Any]


def read_registration(member_id: str, value: str) -> Registration:
    """Parse `NAME=URL[,NAME=URL]`, the value that a member registers.

    In a v2 store any other value also counts as a registration: etcd counts the keys
    and then fails on their values.
    """
    pairs = [pair.partition("=") for pair in _printable(value).split(",")]
    return Registration(
        member_id=_printable(member_id),
        name=next((name for name, _, url in pairs if url), "")[:_MAX_NAME_LENGTH],
        peer_urls=tuple(url for _, _, url in pairs if url),
    )


def read_v2_token(
    path: str, read: Callable[[str], Node | None]
) -> ObservedToken | None:
    """Read the token at `path`; return None if it has no size and no members.

    Listings hide the directory of the size key, so the size takes a second request.
    """
    folder, size = read(path) or {}, read(f"{path}{SIZE_KEY}")
    value = None if size is None else str(size.get("value", ""))
    nodes = folder.get("nodes")
    found = tuple(_parse_registrations(nodes if isinstance(nodes, list) else ()))
    if value is None and not found:
        return None
    return ObservedToken(size=value, registrations=found)


def size_mismatch_error(found: str, size: int) -> BackendError:
    """Return the error for a token that already exists with a different size."""
    return BackendError(
        say(
            "The token already has another cluster size: {found} instead of {size}.",
            found=quote(found, 40),
            size=size,
        ),
        code="token_has_other_size",
        advice=say(
            "Use a new token. Each token works for one cluster and one attempt."
        ),
    )


def parse_node(response: PlainResponse) -> Node | None:
    """Return the node in a v2 store response, or None if there is none."""
    node = response.json().get("node") if response.status in _SUCCESS_STATUSES else None
    return node if isinstance(node, dict) else None


def parse_error_code(response: PlainResponse) -> int | None:
    code = response.json().get("errorCode")
    return code if isinstance(code, int) else None


def _parse_registrations(nodes: Iterable[Any]) -> Iterable[Registration]:
    """Yield the registrations in the order in which they were created."""
    found = [node for node in nodes if isinstance(node, Mapping)]
    for node in sorted(found, key=lambda node: _int_or_zero(node.get("createdIndex"))):
        if not node.get("dir"):
            member_id = str(node.get("key", "")).rpartition("/")[2]
            yield read_registration(member_id, str(node.get("value", "")))


def _printable(text: str) -> str:
    return "".join(char if char.isprintable() else " " for char in text)


def _int_or_zero(found: Any) -> int:
    return found if isinstance(found, int) else 0
