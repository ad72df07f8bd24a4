"""The REST client through which benchmarks drive the panel."""

import contextlib
import http.client
import json
import time
from collections.abc import Iterator
from typing import Any

from etcdpanel.up.api_client import ApiClient

TIMEOUT = 120.0


class PanelApi:
    """A REST client for one panel and one token."""

    def __init__(self, port: int, token: str) -> None:
        self.port = port
        self.token = token
        self.timeout = TIMEOUT
        self.rest = ApiClient(f"http://127.0.0.1:{port}", token)

    def usable_host(self, name: str) -> dict[str, Any]:
        """Wait until the worker has found the host usable, and return it."""
        ends = time.monotonic() + TIMEOUT
        while True:
            hosts = {host["name"]: host for host in self.rest.results("/hosts/")}
            if hosts.get(name, {}).get("usable"):
                return hosts[name]
            if time.monotonic() > ends:
                raise TimeoutError(f"the host {name} can not be used: {hosts}")
            time.sleep(0.2)

    def create(self, body: dict[str, Any]) -> float:
        """Create a cluster, follow its stream to the end and return the seconds."""
        return self.timed("/clusters/", body)[0]

    def timed(self, path: str, body: dict[str, Any]) -> tuple[float, str]:
        """POST to the path, wait for success; return seconds and operation ID."""
        began = time.monotonic()
        operation = self.rest.call("POST", path, body)["operation"]
        state = self.follow(operation)
        took = time.monotonic() - began
        if state != "succeeded":
            details = self.rest.get(f"/operations/{operation}/")
            raise RuntimeError(f"{state}: {details['explanation']}")
        return took, operation

    def delete(self, name: str, kind: str = "clusters") -> None:
        path = f"/{kind}/{name}/?confirm={name}"
        path += "&snapshot=false" if kind == "clusters" else ""
        self.follow(self.rest.call("DELETE", path)["operation"])

    def follow(self, operation: str) -> str:
        """Follow the stream and return the operation's final state."""
        with self.stream(operation) as lines:
            ended = False
            for line in lines:
                if line.startswith(b"event: "):
                    ended = line.strip() == b"event: end"
                elif ended and line.startswith(b"data: "):
                    return str(json.loads(line[6:])["state"])
        raise RuntimeError("the stream ended before the operation")

    @contextlib.contextmanager
    def stream(self, operation: str) -> Iterator[http.client.HTTPResponse]:
        connection = http.client.HTTPConnection(
            "127.0.0.1", self.port, timeout=self.timeout
        )
        headers = {
            "Authorization": f"Bearer {self.token}",
            "Accept": "text/event-stream",
        }
        try:
            path = f"/api/v1/operations/{operation}/events/"
            connection.request("GET", path, headers=headers)
            yield connection.getresponse()
        finally:
            connection.close()
