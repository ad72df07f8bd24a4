"""Timed cluster creation through the REST API, with per-step durations."""

import contextlib
from collections.abc import Iterator
from datetime import datetime
from typing import Any

from tests.bench.pairs import Timed
from tests.bench.rest import PanelApi
from tests.support.plain import PLAIN
from tests.support.ports import free_ports

SIZE = 3
STORES = "discovery/stores"
REFERENCE = " (reference)"


class TimedCreates:
    """Creates on one host and version; each is deleted before the next is timed."""

    def __init__(self, api: PanelApi, host: str, version: str) -> None:
        self.api = api
        self.host = host
        self.version = version

    def timed(self, body: dict[str, Any]) -> Timed:
        """Return the time from submit to the stream's end, and the step durations."""
        took, operation = self.api.timed("/clusters/", body)
        parts = step_durations(self.api.rest.get(f"/operations/{operation}/"))
        self.api.delete(body["name"])
        return took, parts

    def body(self, name: str, size: int = SIZE) -> dict[str, Any]:
        ports = free_ports(2 * size)
        return {
            **PLAIN,
            "name": name,
            "size": size,
            "version": self.version,
            "hosts": [self.host],
            "client_ports": ports[:size],
            "peer_ports": ports[size:],
        }

    @contextlib.contextmanager
    def store(self, name: str, protocol: str) -> Iterator[Timed]:
        """Run a panel-managed discovery store for the duration of the block."""
        client, peer = free_ports(2)
        body = {
            "name": name,
            "protocol": protocol,
            "host": self.host,
            "version": self.version,
            "client_port": client,
            "peer_port": peer,
        }
        took, operation = self.api.timed(f"/{STORES}/", body)
        try:
            yield took, step_durations(self.api.rest.get(f"/operations/{operation}/"))
        finally:
            self.api.delete(name, STORES)


def step_durations(operation: dict[str, Any]) -> dict[str, float]:
    """Return the seconds from first start to last end for each step kind.

    Kinds may overlap. Planning precedes the first step, and a final health check
    follows the last.
    """
    begun: dict[str, datetime] = {}
    ended: dict[str, datetime] = {}
    for step in operation["steps"]:
        kind, began = step["kind"], datetime.fromisoformat(step["started_at"])
        end = datetime.fromisoformat(step["finished_at"])
        begun[kind] = min(began, begun.get(kind, began))
        ended[kind] = max(end, ended.get(kind, end))
    created = datetime.fromisoformat(operation["created_at"])
    finished = datetime.fromisoformat(operation["finished_at"])
    return {
        "plan": (min(begun.values()) - created).total_seconds(),
        **{kind: (ended[kind] - begun[kind]).total_seconds() for kind in begun},
        "last look": (finished - max(ended.values())).total_seconds(),
    }


def format_step_medians(ours: str, theirs: str, parts: dict[str, float]) -> list[str]:
    """Return one line per side with the median step durations."""
    own = {kind: took for kind, took in parts.items() if REFERENCE not in kind}
    others = {
        kind.removesuffix(REFERENCE): took
        for kind, took in parts.items()
        if kind.endswith(REFERENCE)
    }
    return [f"{ours}: {_format_steps(own)}", f"{theirs}: {_format_steps(others)}"]


def _format_steps(parts: dict[str, float]) -> str:
    steps = (f"{kind} {seconds * 1000:.0f}" for kind, seconds in parts.items())
    return f"{', '.join(steps)} ms"
