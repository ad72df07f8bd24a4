"""A wait that ends on a signal, a child's exit or a timeout."""

import os
import select
import signal
from types import FrameType

STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class WakeupPipe:
    """A pipe through which signals interrupt a wait, so that nothing has to poll."""

    def __init__(self) -> None:
        self.stop_requests = 0
        self.readable, self.writable = os.pipe()
        os.set_blocking(self.readable, False)
        os.set_blocking(self.writable, False)
        signal.set_wakeup_fd(self.writable, warn_on_full_buffer=False)
        for number in STOP_SIGNALS:
            signal.signal(number, self._count)
        # Python writes to the wakeup pipe only for signals that have a handler.
        signal.signal(signal.SIGCHLD, lambda *_: None)

    def _count(self, _number: int, _frame: FrameType | None) -> None:
        self.stop_requests += 1

    def notify(self) -> None:
        """End the wait from another thread."""
        os.write(self.writable, b"!")

    def wait(self, seconds: float) -> None:
        ready, _, _ = select.select([self.readable], [], [], max(seconds, 0))
        if ready:
            os.read(self.readable, 4096)
