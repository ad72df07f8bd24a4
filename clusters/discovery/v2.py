"""Client for a private discovery store: an etcd that serves the v2 keys API."""

import re
from typing import Any

from clusters.core.closing import Closing
from clusters.core.discovery_config import (
    REGISTRY,
    V2_KEYS,
    ObservedStore,
    ObservedToken,
)
from clusters.core.errors import BackendError, Unavailable
from clusters.core.network.urls import parse_url, url_problem
from clusters.core.text import NOTHING, Text, quote, say
from clusters.discovery.registrations import (
    ALREADY_EXISTS,
    KEY_NOT_FOUND,
    SIZE_KEY,
    parse_error_code,
    parse_node,
    read_v2_token,
    size_mismatch_error,
)
from clusters.etcd.http import MAX_QUOTE_LENGTH, HttpClient, PlainResponse

_OK, _CREATED, _NOT_FOUND, _SERVER_ERROR = 200, 201, 404, 500
_PATH = re.compile(rf"{V2_KEYS}(/[A-Za-z0-9_~-][A-Za-z0-9._~-]*)+")
_MEMBER_ID = re.compile(r"[0-9a-f]{1,16}")
# Reading a missing key is cheap, however much the store holds.
_PROBE_KEY = f"{V2_KEYS}{REGISTRY}/etcdpanel-probe/_config/size"

_NEEDS_V2_ADVICE = say(
    "A store for v2 discovery must be etcd 3.5 or older, started with --enable-v2. "
    "Let the panel run one, or use v3 discovery with etcd 3.6 or newer."
)
_CHECK_STORE_ADVICE = say("Check that the store is running, and its address.")


class V2Store(Closing):
    """Reads and writes the tokens of one v2 store.

    A token's path is the path of its URL, such as /v2/keys/_etcd/registry/TOKEN.
    """

    def __init__(self, base_url: str, timeout: float = 5.0, tunnel: str = "") -> None:
        address = parse_url(base_url)
        if address is None:
            raise BackendError(
                url_problem(base_url) or NOTHING,
                code="store_address_invalid",
                advice=say("Use the form http://HOST:PORT."),
            )
        self._url = address.origin
        self._http = HttpClient(timeout, self._unreachable_error, tunnel)

    def close(self) -> None:
        self._http.close()

    def probe(self) -> ObservedStore:
        """Check that the server supports v2 discovery, and return its version."""
        response = self._http.get(f"{self._url}/version")
        version = response.json().get("etcdserver")
        if response.status != _OK or not isinstance(version, str):
            raise self._not_a_store_error(response)
        version = str(quote(version, 40))
        keys = self._http.get(f"{self._url}{_PROBE_KEY}")
        if parse_error_code(keys) != KEY_NOT_FOUND and parse_node(keys) is None:
            raise self._error_for(keys, version)
        return ObservedStore(version=version, clock_ahead=response.clock_ahead)

    def inspect(self, path: str) -> ObservedToken | None:
        """Return the token's current state, or None if it has no size or members."""
        return read_v2_token(_validate_path(path), self._read)

    def write_size(self, path: str, size: int) -> None:
        """Set the token's cluster size; never overwrite a different one."""
        url = f"{self._url}{_size_path(path)}?prevExist=false"
        response = self._http.put(url, {"value": str(size)})
        if response.status == _CREATED and parse_node(response) is not None:
            return
        if parse_error_code(response) != ALREADY_EXISTS:
            raise self._error_for(response)
        found = self._read(_size_path(path))
        if found is not None and found.get("value") == str(size):
            return
        raise size_mismatch_error(str((found or {}).get("value", "")), size)

    def delete_token(self, path: str) -> None:
        """Delete a token and its registrations, if it exists."""
        self._delete(f"{_validate_path(path)}?dir=true&recursive=true")

    def remove_registration(self, path: str, member_id: str) -> None:
        """Delete one member's registration, if it exists, to free its slot."""
        if not _MEMBER_ID.fullmatch(member_id):
            raise ValueError(f"not a member ID: {member_id[:40]!r}")
        self._delete(f"{_validate_path(path)}/{member_id}")

    def _delete(self, path: str) -> None:
        response = self._http.delete(f"{self._url}{path}")
        if response.status != _OK and parse_error_code(response) != KEY_NOT_FOUND:
            raise self._error_for(response)

    def _read(self, path: str) -> dict[str, Any] | None:
        """Return the node at `path`, or None if it does not exist."""
        response = self._http.get(f"{self._url}{path}")
        node = parse_node(response)
        if node is None and parse_error_code(response) != KEY_NOT_FOUND:
            raise self._error_for(response)
        return node

    def _error_for(self, response: PlainResponse, version: str = "") -> BackendError:
        message = response.json().get("message")
        if isinstance(message, str):
            return self._store_error(response, message)
        if response.status == _NOT_FOUND and not response.is_html:
            return self._no_v2_error(version)
        if response.status >= _SERVER_ERROR:
            return self._unreachable_error(response.summary)
        return self._not_a_store_error(response)

    def _store_error(self, response: PlainResponse, message: str) -> BackendError:
        """Convert an etcd error message; a 5xx means temporarily unavailable."""
        quoted = quote(message, MAX_QUOTE_LENGTH)
        if response.status >= _SERVER_ERROR:
            return self._unreachable_error(quoted)
        return BackendError(
            say(
                "The store at {url} returned an error: {words}",
                url=self._url,
                words=quoted,
            ),
            code="store_refused",
            advice=say("Use a new token, or check the store's log."),
        )

    def _no_v2_error(self, version: str) -> BackendError:
        params = {"url": self._url, "version": version}
        text = say("The etcd at {url} does not serve the v2 API.", **params)
        if version:
            text = say(
                "The etcd {version} at {url} does not serve the v2 API.", **params
            )
        return BackendError(text, code="store_without_v2", advice=_NEEDS_V2_ADVICE)

    def _not_a_store_error(self, response: PlainResponse) -> BackendError:
        return BackendError(
            say(
                "The server at {url} is not etcd: {reason}",
                url=self._url,
                reason=response.summary,
            ),
            code="not_a_store",
            advice=_CHECK_STORE_ADVICE,
        )

    def _unreachable_error(self, reason: Text) -> Unavailable:
        return Unavailable(
            say(
                "The discovery store at {url} does not answer: {reason}",
                url=self._url,
                reason=reason,
            ),
            code="store_unreachable",
            advice=_CHECK_STORE_ADVICE,
        )


def _validate_path(path: str) -> str:
    if not _PATH.fullmatch(path):
        raise ValueError(f"not the path of a token: {path[:80]!r}")
    return path


def _size_path(path: str) -> str:
    return f"{_validate_path(path)}{SIZE_KEY}"
