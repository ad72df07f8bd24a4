"""Real discovery stores, started on first use by a scenario."""

import base64
import json
import secrets
import threading
import urllib.parse
import urllib.request
from dataclasses import dataclass

from tests.core.failure_scenarios.harness import EtcdProcess, Harness

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
READY = "serving client traffic"


@dataclass(frozen=True)
class Store:
    """A running etcd and its client endpoint."""

    etcd: EtcdProcess
    endpoint: str

    def url(self, token: str) -> str:
        return f"{self.endpoint}/v2/keys/_etcd/registry/{token}"

    def v2_token(self, size: str) -> str:
        """Create a token and return its full discovery URL."""
        token = secrets.token_hex(8)
        body = urllib.parse.urlencode({"value": size}).encode()
        http_request(f"{self.url(token)}/_config/size", body, method="PUT")
        return self.url(token)

    def v3_token(self, size: str) -> str:
        token = secrets.token_hex(8)
        self.call(
            "kv/put",
            key=encode_base64(f"/_etcd/registry/{token}/_config/size"),
            value=encode_base64(size),
        )
        return token

    def call(self, verb: str, **body) -> dict:
        answer = http_request(f"{self.endpoint}/v3/{verb}", json.dumps(body).encode())
        return json.loads(answer)


class Stores:
    """Every kind of store that a scenario may need; safe for concurrent use."""

    def __init__(self, bench: Harness):
        self.bench = bench
        self.lock = threading.Lock()
        self.running: dict[str, Store] = {}

    @property
    def v2(self) -> Store:
        return self._get("v2", "3.5", enable_v2="true")

    @property
    def without_v2(self) -> Store:
        return self._get("without_v2", "3.5")

    @property
    def without_v2_at_all(self) -> Store:
        return self._get("without_v2_at_all", "3.6")

    @property
    def v3(self) -> Store:
        return self._get("v3", self.bench.line)

    @property
    def with_tls(self) -> Store:
        line = self.bench.line
        return self._get("with_tls", line, auto_tls="true", scheme="https")

    @property
    def with_login(self) -> Store:
        return self._get("with_login", self.bench.line, login=True)

    def _get(self, name: str, line: str, *, login=False, scheme="http", **changes):
        with self.lock:
            if name not in self.running:
                self.running[name] = self._start(line, scheme, changes)
                if login:
                    self._enable_auth(self.running[name])
            return self.running[name]

    def _start(self, line: str, scheme: str, changes) -> Store:
        flags = self.bench.static("store", **changes)
        endpoint = flags["advertise_client_urls"].replace("http:", f"{scheme}:")
        flags |= {"listen_client_urls": endpoint, "advertise_client_urls": endpoint}
        etcd = self.bench.start(flags, line=line).wait_for_log(READY)
        return Store(etcd, endpoint)

    def _enable_auth(self, store: Store) -> None:
        store.call("auth/role/add", name="root")
        store.call("auth/user/add", name="root", password="correct")
        store.call("auth/user/grant", user="root", role="root")
        store.call("auth/user/add", name="guest", password="correct")
        store.call("auth/enable")


def http_request(url: str, body: bytes | None = None, method: str = "POST") -> bytes:
    request = urllib.request.Request(url, body, method=method)
    with OPENER.open(request, timeout=90) as answer:
        return answer.read()


def encode_base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()
