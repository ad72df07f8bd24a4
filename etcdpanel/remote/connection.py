"""HTTP requests to a remote panel. They follow no redirect and use no proxy."""

import json
import ssl
from collections.abc import Mapping
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Any
from urllib.parse import urlsplit

from etcdpanel import __version__
from etcdpanel.remote.errors import (
    BAD_INPUT,
    FAILED,
    ClientError,
    connection_lost_error,
    usage_error,
)
from etcdpanel.remote.target import Target, is_loopback

# The panel sends an event at least every 2 seconds.
TIMEOUT_SECONDS = 60.0
MAX_BODY_BYTES = 1 << 20
_BAD_INPUT_STATUSES = (400, 403, 413)
_GATEWAY_STATUSES = (502, 503, 504)


class Connection:
    """Sends each request to `/api/v1/commands/` over a new TCP connection."""

    def __init__(self, target: Target) -> None:
        self.url = target.url
        self._token = target.token
        self._parts = urlsplit(target.url)
        self._tls = _tls_context(target) if self._parts.scheme == "https" else None
        if not (self._tls or target.allow_http or is_loopback(self._parts.hostname)):
            raise usage_error(
                f"{target.url} would receive the API token without encryption.",
                "Use https://. To accept the risk, log in with --allow-http or set "
                "ETCDPANEL_ALLOW_HTTP=True.",
            )
        if not (target.token.isascii() and target.token.replace("_", "").isalnum()):
            raise usage_error("An API token has only letters, digits and underscores.")

    def read(self) -> dict[str, Any]:
        with self.request("GET") as response:
            return _read_json(response)

    def start(self, description: Mapping[str, Any]) -> HTTPResponse:
        response = self.request("POST", body=description)
        if response.headers.get_content_type() != "application/x-ndjson":
            response.close()
            raise self.no_panel_error(response.status)
        return response

    def post(self, run_id: str, body: Mapping[str, Any], /) -> None:
        self.request("POST", f"{run_id}/input/", body).close()

    def request(
        self, method: str, path: str = "", body: Mapping[str, Any] | None = None
    ) -> HTTPResponse:
        """Return a successful response, which the caller must close."""
        host = self._parts.netloc
        connection = (
            HTTPSConnection(host, timeout=TIMEOUT_SECONDS, context=self._tls)
            if self._tls
            else HTTPConnection(host, timeout=TIMEOUT_SECONDS)
        )
        headers = {
            "Authorization": f"Bearer {self._token}",
            "Content-Type": "application/json",
            "Connection": "close",
            "User-Agent": f"etcdpanel/{__version__}",
        }
        content = None if body is None else json.dumps(body).encode()
        url = f"{self._parts.path}/api/v1/commands/{path}"
        try:
            self._connect(connection)
            connection.request(method, url, content, headers)
            response = connection.getresponse()
        except (OSError, HTTPException) as error:
            connection.close()
            raise self.lost_error() from error
        except KeyboardInterrupt:
            connection.close()
            raise
        if response.status >= HTTPStatus.MULTIPLE_CHOICES:
            with response:
                refusal = self._response_error(response)
            if (seconds := response.getheader("Retry-After", "")).isdecimal():
                refusal.retry_seconds = int(seconds[:6])
            raise refusal
        return response

    def lost_error(self) -> ClientError:
        return connection_lost_error(self.url)

    def invalid_event_error(self) -> ClientError:
        return self.no_panel_error(HTTPStatus.OK.value)

    def no_panel_error(self, status: int) -> ClientError:
        advice = (
            "Check the URL, ETCDPANEL_ALLOWED_HOSTS, and any proxy before the panel."
        )
        if self._parts.path:  # as in the address of a page
            advice = f"Leave out {self._parts.path}, unless the panel is served there."
        return ClientError(
            f"{self.url} answered with HTTP {status}, but not as a panel does.",
            advice,
            code="not_a_panel",
        )

    def _connect(self, connection: HTTPConnection) -> None:
        try:
            connection.connect()
        except ssl.SSLCertVerificationError as error:
            raise ClientError(
                f"The certificate of {self.url} is not trusted: {error.verify_message}",
                "For a private CA, log in with --ca-file or set ETCDPANEL_CA_FILE.",
                code="panel_untrusted",
            ) from error
        except OSError as error:
            raise ClientError(
                f"Cannot connect to {self.url}: {error.strerror or error}",
                "Check the URL, and that the panel is running.",
                code="panel_unreachable",
            ) from error

    def _response_error(self, response: HTTPResponse) -> ClientError:
        if response.status < HTTPStatus.BAD_REQUEST:
            return ClientError(
                f"{self.url} redirects to {response.getheader('Location', '')!a}.",
                "The API token is not sent there. Use the panel's own URL.",
                code="panel_redirects",
            )
        problem = _read_json(response)
        code = problem.get("code")
        if not isinstance(code, str) and response.status in _GATEWAY_STATUSES:
            return ClientError(
                f"The proxy at {self.url} got no response from the panel (HTTP "
                f"{response.status}).",
                "Check that the panel's web processes are running.",
                code="panel_unreachable",
            )
        if not isinstance(code, str):
            return self.no_panel_error(response.status)
        if code == "not_found":
            return ClientError(
                f"The panel at {self.url} is too old for the remote command line.",
                "Upgrade it, or run the command on its machine.",
                code="panel_too_old",
            )
        advice = str(problem.get("advice", ""))
        if response.status == HTTPStatus.UNAUTHORIZED and not advice:
            advice = f"Create a new API token, then run: etcdpanel login {self.url}"
        is_bad_input = response.status in _BAD_INPUT_STATUSES
        return ClientError(
            str(problem.get("detail", "")),
            advice,
            code=code,
            exit_code=BAD_INPUT if is_bad_input else FAILED,
        )


def _tls_context(target: Target) -> ssl.SSLContext:
    try:
        context = ssl.create_default_context(cafile=target.ca_file or None)
    except OSError as error:
        raise usage_error(
            f"Cannot use {target.ca_file} as a CA certificate: {error.strerror}"
        ) from error
    # Python 3.13 requires extensions that many private CAs omit.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


def _read_json(response: HTTPResponse) -> dict[str, Any]:
    """Return the body if it is a JSON object, otherwise an empty one."""
    try:
        body = json.loads(response.read(MAX_BODY_BYTES))
    except OSError, HTTPException, ValueError:
        return {}
    return body if isinstance(body, dict) else {}
