"""Image pulls with per-layer progress, stall detection and cancellation.

The engine's response is read in a separate thread because waiting for a line cannot be
interrupted. A canceled pull abandons the thread, which disconnects at the next line or
after the stall timeout.
"""

import json
import queue
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

import docker.errors

from clusters.core.errors import BackendError
from clusters.core.etcd.images import split_reference
from clusters.core.text import quote, say
from clusters.drivers.base import ProgressCallback, StopCheck
from clusters.drivers.docker.api_errors import get_error_message
from clusters.drivers.docker.client import Client
from clusters.drivers.docker.pull_errors import translate_pull_error

# Minimum interval between calls of `progress`.
_TICK_SECONDS = 0.5
# Maximum interval between calls of `stop`.
_STOP_SECONDS = 0.1
# The reader waits longer than the stall limit, so that the stall is what is reported.
_GRACE_SECONDS = 2.0

_PULLED = frozenset({"Pull complete", "Already exists"})
_FETCHED = frozenset({"Download complete", "Extracting"}) | _PULLED

Line = dict[str, Any]


@dataclass(slots=True)
class Layer:
    """One image layer: the bytes downloaded and the engine's last event for it."""

    current: int = 0
    total: int = 0
    last_event: tuple[str, Any] = ("", None)

    @property
    def is_done(self) -> bool:
        return self.last_event[0] in _PULLED


@dataclass(slots=True)
class PullProgress:
    """The accumulated progress of a pull."""

    status: str = ""
    layers: dict[str, Layer] = field(default_factory=dict)

    def record(self, line: Line) -> bool:
        """Record one progress line and return whether it shows progress.

        Newer engines repeat lines while stalled, and older ones count down to a retry.
        """
        before, self.status = self.status, str(line.get("status", ""))
        name = str(line.get("id", ""))
        if not name or self.status.startswith("Pulling from"):
            return self.status != before
        layer = self.layers.setdefault(name, Layer())
        detail = line.get("progressDetail") or {}
        if self.status == "Downloading":
            layer.current = detail.get("current") or 0
            layer.total = max(detail.get("total") or 0, layer.total, layer.current)
        elif self.status in _FETCHED:
            layer.current = layer.total
        previous, layer.last_event = (
            layer.last_event,
            (self.status, detail.get("current")),
        )
        return layer.last_event != previous and not self.status.startswith("Retrying")

    def summary(self) -> dict[str, int | str]:
        layers = self.layers.values()
        return {
            "current": sum(layer.current for layer in layers),
            "total": sum(layer.total for layer in layers),
            "layers_done": sum(layer.is_done for layer in layers),
            "layers": len(layers),
            "status": self.status,
        }


class ImagePull:
    """One image pull and the thread that reads its progress."""

    def __init__(self, client: Client, reference: str, stall_seconds: float) -> None:
        self.reference = reference
        self._stall_seconds = stall_seconds
        self._lines: queue.SimpleQueue[Line | Exception | None] = queue.SimpleQueue()
        self._abandoned = threading.Event()
        self._progress = PullProgress()
        self._reader = threading.Thread(
            target=self._read, args=(client,), name="docker-pull", daemon=True
        )

    def run(self, progress: ProgressCallback, stop: StopCheck) -> None:
        self._reader.start()
        try:
            self._follow(progress, stop)
        finally:
            self._abandoned.set()

    def _follow(self, progress: ProgressCallback, stop: StopCheck) -> None:
        progressed_at = time.monotonic()
        while not stop():
            progressed, ended = self._drain(stop)
            if progressed:
                progressed_at = time.monotonic()
                progress(self._progress.summary())
            if ended:
                return
            if time.monotonic() - progressed_at > self._stall_seconds:
                raise self._stalled_error()

    def _drain(self, stop: StopCheck) -> tuple[bool, bool]:
        """Process lines for one tick or until stopped; return (progressed, ended)."""
        deadline = time.monotonic() + min(_TICK_SECONDS, self._stall_seconds)
        progressed = False
        while not stop() and (remaining := deadline - time.monotonic()) > 0:
            try:
                line = self._lines.get(timeout=min(remaining, _STOP_SECONDS))
            except queue.Empty:
                continue
            if line is None:
                return progressed, True
            progressed = (
                self._progress.record(self._raise_for_error(line)) or progressed
            )
        return progressed, False

    def _raise_for_error(self, line: Line | Exception) -> Line:
        if isinstance(line, docker.errors.APIError):
            raise translate_pull_error(
                get_error_message(line), self.reference
            ) from line
        if isinstance(line, Exception):
            raise line
        detail = line.get("errorDetail") or {}
        message = detail.get("message") or line.get("error")
        if message:
            raise translate_pull_error(str(message), self.reference)
        return line

    def _read(self, client: Client) -> None:
        try:
            for line in self._stream_lines(client):
                if self._abandoned.is_set():
                    return
                self._lines.put(line)
            self._lines.put(None)
        except Exception as error:  # noqa: BLE001 (the consumer re-raises it)
            self._lines.put(error)

    def _stream_lines(self, client: Client) -> Iterator[Line]:
        read_timeout = self._stall_seconds + _GRACE_SECONDS
        name, tag = name_and_tag(self.reference)
        with client.begin_pull(name, tag, read_timeout) as response:
            for line in response.iter_lines():
                if line:
                    yield json.loads(line)

    def _stalled_error(self) -> BackendError:
        seconds = round(self._stall_seconds)
        return BackendError(
            say(
                "No data received for the image {reference} for {seconds} s.",
                reference=self.reference,
                seconds=seconds,
            ),
            code="pull_stalled",
            advice=say(
                "Check the network of the engine's machine and try again; finished "
                "layers are kept. You can set a registry mirror in "
                "ETCDPANEL_ETCD_IMAGE."
            ),
        )


def name_and_tag(reference: str) -> tuple[str, str]:
    """Split a reference into name and tag, preferring a digest to the tag."""
    parts = split_reference(reference)
    if parts is None or not (parts[1] or parts[2]):
        raise BackendError(
            say("“{image}” has no version.", image=quote(reference, 100)),
            code="image_invalid",
            advice=say("Add a tag or a digest, such as …/etcd:v3.6.17."),
        )
    return parts[0], parts[2] or parts[1]
