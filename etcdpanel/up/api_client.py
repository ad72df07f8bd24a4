"""A minimal client for the panel's own REST API."""

import http.client
import json
import uuid
from typing import Any
from urllib.parse import urlsplit

from etcdpanel.up.console import LaunchError

Json = dict[str, Any]
TIMEOUT = 30.0


class ProblemError(LaunchError):
    """The panel responded with problem details (RFC 9457)."""

    def __init__(self, status: int, problem: Json) -> None:
        self.status = status
        self.problem = problem
        detail = problem.get("detail") or f"The panel answered {status}."
        super().__init__("\n".join(filter(None, [detail, problem.get("advice")])))


class ApiClient:
    """Opens one connection per call, because the panel may restart in between."""

    def __init__(self, address: str, token: str) -> None:
        self.server = urlsplit(address).netloc
        self.token = token

    def get(self, path: str) -> Json:
        return self.call("GET", path)

    def find(self, path: str) -> Json | None:
        try:
            return self.get(path)
        except ProblemError as error:
            if error.status == http.HTTPStatus.NOT_FOUND:
                return None
            raise

    def results(self, path: str) -> list[Json]:
        return list(self.get(path)["results"])

    def call(self, method: str, path: str, body: Json | None = None) -> Json:
        headers = {
            "Authorization": f"Bearer {self.token}",
            "Accept": "application/json",
        }
        if method != "GET":
            headers["Content-Type"] = "application/json"
            headers["Idempotency-Key"] = str(uuid.uuid4())
        connection = http.client.HTTPConnection(self.server, timeout=TIMEOUT)
        try:
            content = json.dumps(body) if body is not None else None
            connection.request(method, f"/api/v1{path}", body=content, headers=headers)
            response = connection.getresponse()
            raw = response.read()
        except OSError as error:
            raise LaunchError(f"The panel does not answer: {error}") from error
        finally:
            connection.close()
        found = parse_body(raw)
        if response.status >= http.HTTPStatus.BAD_REQUEST:
            raise ProblemError(response.status, found)
        return found


def parse_body(content: bytes) -> Json:
    try:
        found = json.loads(content)
    except ValueError:
        return {"detail": content[:200].decode(errors="replace")}
    return found if isinstance(found, dict) else {"results": found}
