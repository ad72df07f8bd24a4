"""Readiness checks, run in a thread so that the supervisor loop never blocks."""

import socket
import threading
from collections.abc import Callable
from typing import Self

from etcdpanel.up.wakeup import WakeupPipe

POLL_SECONDS = 0.02


class ReadinessCheck:
    """Polls `check` in a thread until it succeeds, then wakes the supervisor loop."""

    def __init__(self, wake: WakeupPipe, check: Callable[[], bool]) -> None:
        self.wake = wake
        self.check = check
        self.ready = threading.Event()
        self.canceled = threading.Event()
        threading.Thread(target=self.poll, daemon=True).start()

    def poll(self) -> None:
        while not self.canceled.is_set():
            if self.check():
                self.ready.set()
                self.wake.notify()
                return
            self.canceled.wait(POLL_SECONDS)

    def __call__(self) -> bool:
        return self.ready.is_set()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.canceled.set()


def is_web_healthy(host: str, port: int) -> bool:
    """Request /healthz on a raw socket; an HTTP client would stay in memory.

    Connections to the wildcard addresses 0.0.0.0 and :: go to loopback.
    """
    request = b"GET /healthz HTTP/1.0\r\nHost: localhost\r\n\r\n"
    try:
        with socket.create_connection((host, port), timeout=10) as sock:
            sock.sendall(request)
            return b" 200 " in sock.recv(64)
    except OSError:
        return False
