"""Client for the public discovery service and servers with the same API.

The service is no longer maintained and has been down for months. Every response is
therefore checked strictly, and every error suggests a private store.
"""

import re
from datetime import timedelta

from clusters.core.closing import Closing
from clusters.core.discovery_config import ObservedStore, ObservedToken
from clusters.core.errors import BackendError, Unavailable
from clusters.core.network.urls import parse_url, same_origin, url_problem
from clusters.core.text import NOTHING, Text, quote, say
from clusters.discovery.registrations import (
    KEY_NOT_FOUND,
    Node,
    parse_error_code,
    parse_node,
    read_v2_token,
)
from clusters.etcd.http import MAX_QUOTE_LENGTH, HttpClient, PlainResponse

# The service removes tokens of this age: DISC_MINAGE of discovery.etcd.io, as its
# deployment sets it (etcd-io/discovery.etcd.io, 2024).
LIFETIME = timedelta(hours=12)

_OK, _BAD_REQUEST, _SERVER_ERROR = 200, 400, 500
_TOKEN_PATH = re.compile(r"(/[A-Za-z0-9._~-]+)*/[0-9a-f]{32}")
# The service returns 400 with these messages when its own store is unreachable.
_STORE_UNAVAILABLE = re.compile(
    r"unable to generate token|health failed", re.IGNORECASE
)

_PRIVATE_STORE_ADVICE = say("Choose a private store instead. The panel can run one.")
_CHECK_ADDRESS_ADVICE = say(
    "Check the address of the service, or choose a private store, which the panel can"
    " run."
)


class PublicService(Closing):
    """Creates and reads tokens on one discovery service."""

    def __init__(self, address: str, timeout: float = 5.0) -> None:
        self._address = address.rstrip("/")
        found = parse_url(address)
        if found is None:
            raise BackendError(
                url_problem(address) or NOTHING,
                code="service_address_invalid",
                advice=_CHECK_ADDRESS_ADVICE,
            )
        self._origin = found.origin
        self._prefix = found.path.rstrip("/")
        self._http = HttpClient(timeout, self._unreachable_error)

    def close(self) -> None:
        self._http.close()

    def probe(self) -> ObservedStore:
        """Call the service's health check, which also tests its backing store."""
        response = self._http.get(f"{self._address}/health")
        if response.status != _OK or response.is_html:
            raise self._error_for(response)
        if response.text.strip() != "OK":
            raise self._not_a_service_error(response)
        return ObservedStore(clock_ahead=response.clock_ahead)

    def create_token(self, size: int) -> str:
        """Return the URL of a new token for `size` members."""
        response = self._http.get(f"{self._address}/new?size={size}")
        if response.status != _OK or response.is_html:
            raise self._error_for(response)
        url = response.text.strip()
        address = None if response.is_truncated else parse_url(url)
        if address is None:
            raise self._invalid_token_error(response)
        if not same_origin(url, self._address):
            raise self._foreign_token_error(address.origin)
        if not self._is_token(address.path):
            raise self._invalid_token_error(response)
        return url

    def inspect(self, path: str) -> ObservedToken | None:
        """Return the token at this URL path, or None if the service has none."""
        if not self._is_token(path):
            raise ValueError(f"not the path of a token: {path[:80]!r}")
        return read_v2_token(path, self._read)

    def _is_token(self, path: str) -> bool:
        matches = _TOKEN_PATH.fullmatch(path) is not None
        return matches and path.rpartition("/")[0] == self._prefix

    def _read(self, path: str) -> Node | None:
        response = self._http.get(f"{self._origin}{path}")
        node = parse_node(response)
        if node is not None or parse_error_code(response) == KEY_NOT_FOUND:
            return node
        if response.status == _BAD_REQUEST:
            # Some services return 400 both for an unknown token and when their store is
            # down.
            self.probe()
            return None
        raise self._error_for(response)

    def _error_for(self, response: PlainResponse) -> BackendError:
        if response.is_redirect:
            return self._redirect_error(response)
        is_store_down = _STORE_UNAVAILABLE.search(response.text) is not None
        if response.status >= _SERVER_ERROR or is_store_down:
            return self._unavailable_error(response)
        if response.status == _BAD_REQUEST and not response.is_html:
            return self._rejected_error(response)
        return self._not_a_service_error(response)

    def _redirect_error(self, response: PlainResponse) -> BackendError:
        return BackendError(
            say(
                "The discovery service at {url} redirects to {target}",
                url=self._address,
                target=quote(response.headers.get("Location", ""), MAX_QUOTE_LENGTH),
            ),
            code="service_redirects",
            advice=say(
                "Members do not follow redirects. Use the address it redirects to, or "
                "choose a private store, which the panel can run."
            ),
        )

    def _unavailable_error(self, response: PlainResponse) -> Unavailable:
        return Unavailable(
            say(
                "The discovery service at {url} does not work: {reason}",
                url=self._address,
                reason=response.summary,
            ),
            code="service_unavailable",
            advice=_PRIVATE_STORE_ADVICE,
        )

    def _rejected_error(self, response: PlainResponse) -> BackendError:
        return BackendError(
            say(
                "The discovery service at {url} does not issue tokens: {reason}",
                url=self._address,
                reason=response.summary,
            ),
            code="service_refused",
            advice=_PRIVATE_STORE_ADVICE,
        )

    def _not_a_service_error(self, response: PlainResponse) -> BackendError:
        return BackendError(
            say(
                "The server at {url} is not a discovery service: {reason}",
                url=self._address,
                reason=response.summary,
            ),
            code="service_not_discovery",
            advice=_CHECK_ADDRESS_ADVICE,
        )

    def _foreign_token_error(self, origin: str) -> BackendError:
        return BackendError(
            say(
                "The discovery service at {url} returned a token for another server, "
                "{other}. The panel does not send members there.",
                url=self._address,
                other=quote(origin, MAX_QUOTE_LENGTH),
            ),
            code="service_answer_foreign",
            advice=_CHECK_ADDRESS_ADVICE,
        )

    def _invalid_token_error(self, response: PlainResponse) -> BackendError:
        return BackendError(
            say(
                "The discovery service at {url} returned an invalid token: {reason}",
                url=self._address,
                reason=response.summary,
            ),
            code="service_answer_invalid",
            advice=_PRIVATE_STORE_ADVICE,
        )

    def _unreachable_error(self, reason: Text) -> Unavailable:
        return Unavailable(
            say(
                "The discovery service at {url} does not answer: {reason}",
                url=self._address,
                reason=reason,
            ),
            code="service_unreachable",
            advice=_PRIVATE_STORE_ADVICE,
        )
