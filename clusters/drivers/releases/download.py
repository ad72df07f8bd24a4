"""Streaming HTTP downloads with stall detection and cancellation.

The response is read in a separate thread because waiting for data cannot be
interrupted. A canceled download abandons the thread, which disconnects at the next
chunk or after the stall timeout.
"""

import queue
import socket
import ssl
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass

import requests
import urllib3.exceptions

from clusters.core.errors import BackendError
from clusters.core.exception_chain import iter_causes
from clusters.core.text import Text, quote, say
from clusters.drivers.base import StopCheck

STALL_SECONDS = 30.0
_CONNECT_SECONDS = 5.0
# Maximum interval between calls of `stop`.
_STOP_SECONDS = 0.1
# The reader waits longer than the stall limit, so that the stall is what is reported.
_GRACE_SECONDS = 2.0
_CHUNK_SIZE = 64 * 1024
# Chunks to buffer while the disk is slow.
_QUEUE_SIZE = 64
_NOT_FOUND = 404
_MAX_QUOTE_LENGTH = 120

_RETRY_ADVICE = say(
    "Check the network of this machine and try again. A mirror can be set in "
    "ETCDPANEL_ETCD_RELEASES."
)


class RemoteFileNotFoundError(Exception):
    """The server reports that the file does not exist."""


@dataclass(frozen=True, slots=True)
class Chunk:
    """A chunk of a file; `total` is the file's size, or 0 if it is unknown."""

    content: bytes
    total: int


def stream_download(
    url: str, max_bytes: int, stop: StopCheck, stall_seconds: float = STALL_SECONDS
) -> Iterator[Chunk]:
    """Yield the file's chunks. End early, without an error, once `stop()` is true."""
    reader = _Reader(url, stall_seconds)
    reader.start()
    size = 0
    try:
        for chunk in _iter_chunks(reader, stop):
            size += len(chunk.content)
            if max(size, chunk.total) > max_bytes:
                raise _too_large_error(url, max_bytes)
            yield chunk
    finally:
        reader.abandoned.set()


class _Reader(threading.Thread):
    """Thread that queues the file's chunks, then None or the error that occurred."""

    def __init__(self, url: str, stall_seconds: float) -> None:
        super().__init__(name="release-download", daemon=True)
        self.url = url
        self.stall_seconds = stall_seconds
        self.abandoned = threading.Event()
        self.chunks: queue.Queue[Chunk | Exception | None] = queue.Queue(_QUEUE_SIZE)

    def run(self) -> None:
        try:
            self._read()
            self._enqueue(None)
        except Exception as error:  # noqa: BLE001 (the consumer re-raises it)
            self._enqueue(error)

    def _read(self) -> None:
        read_timeout = self.stall_seconds + _GRACE_SECONDS
        with (
            _session(self.url) as session,
            session.get(
                self.url,
                stream=True,
                timeout=(min(_CONNECT_SECONDS, read_timeout), read_timeout),
            ) as response,
        ):
            _check_status(response, self.url)
            length = response.headers.get("Content-Length", "")
            total = int(length) if length.isascii() and length.isdigit() else 0
            # Read raw bytes: requests would decompress archives that a server marks as
            # encoded.
            for content in response.raw.stream(_CHUNK_SIZE, decode_content=False):
                self._enqueue(Chunk(content, total))
                if self.abandoned.is_set():
                    return

    def _enqueue(self, item: Chunk | Exception | None) -> None:
        while not self.abandoned.is_set():
            try:
                self.chunks.put(item, timeout=_STOP_SECONDS)
            except queue.Full:
                continue
            return


def _iter_chunks(reader: _Reader, stop: StopCheck) -> Iterator[Chunk]:
    progressed_at = time.monotonic()
    while not stop():
        try:
            item = reader.chunks.get(timeout=_STOP_SECONDS)
        except queue.Empty:
            if time.monotonic() - progressed_at > reader.stall_seconds:
                raise _stalled_error(reader) from None
            continue
        if item is None:
            return
        if isinstance(item, Exception):
            raise _translate_error(item, reader.url)
        yield item
        progressed_at = time.monotonic()


def _session(url: str) -> requests.Session:
    """Return a session that uses the system's proxies.

    An HTTPS download cannot be redirected to plain HTTP.
    """
    session = requests.Session()
    session.headers.update({"Accept-Encoding": "identity", "User-Agent": "etcdpanel"})
    if url.startswith("https:"):
        del session.adapters["http://"]
    return session


def _check_status(response: requests.Response, url: str) -> None:
    if response.status_code == _NOT_FOUND:
        raise RemoteFileNotFoundError(url)
    if not response.ok:
        reason = say("it answered {status}", status=response.status_code)
        raise _unreachable_error(url, reason)


def _translate_error(error: Exception, url: str) -> Exception:
    """Convert the reader's exception into an error with a user-facing message."""
    if isinstance(error, (BackendError, RemoteFileNotFoundError)):
        return error
    if isinstance(error, (urllib3.exceptions.ProtocolError, ConnectionResetError)):
        return _truncated_error(url)
    return _unreachable_error(url, _reason(error))


def _reason(error: Exception) -> Text:
    causes = tuple(iter_causes(error))
    for kinds, reason in _REASONS:
        if any(isinstance(cause, kinds) for cause in causes):
            return reason
    tls = next((cause for cause in causes if isinstance(cause, ssl.SSLError)), None)
    if tls is not None:
        detail = getattr(tls, "verify_message", "") or tls.reason
        return say("TLS failed: {words}", words=quote(str(detail), _MAX_QUOTE_LENGTH))
    return quote(str(causes[-1]), _MAX_QUOTE_LENGTH)


_REASONS: tuple[tuple[tuple[type[BaseException], ...], Text], ...] = (
    ((socket.gaierror,), say("its hostname cannot be resolved")),
    ((ConnectionRefusedError,), say("no program is listening there")),
    (
        (TimeoutError, requests.Timeout, urllib3.exceptions.TimeoutError),
        say("no answer in time"),
    ),
)


def _unreachable_error(url: str, reason: Text) -> BackendError:
    return BackendError(
        say("{url} could not be fetched: {reason}.", url=url, reason=reason),
        code="releases_unreachable",
        advice=_RETRY_ADVICE,
    )


def _truncated_error(url: str) -> BackendError:
    return BackendError(
        say("The connection ended before {url} was complete.", url=url),
        code="release_cut_off",
        advice=_RETRY_ADVICE,
    )


def _stalled_error(reader: _Reader) -> BackendError:
    return BackendError(
        say(
            "No data received from {url} for {seconds} s.",
            url=reader.url,
            seconds=round(reader.stall_seconds),
        ),
        code="pull_stalled",
        advice=_RETRY_ADVICE,
    )


def _too_large_error(url: str, max_bytes: int) -> BackendError:
    return BackendError(
        say(
            "{url} is larger than {size} MB, too large for an etcd release.",
            url=url,
            size=max_bytes // 1024**2,
        ),
        code="release_invalid",
        advice=say("Check the address in ETCDPANEL_ETCD_RELEASES."),
    )
