"""Long copies that end early when there is something better to do."""

import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager

from django.db import InterfaceError, OperationalError, connection

from clusters.engine.periodic import repeat_in_background

_POLL_SECONDS = 5.0


class Interrupted(Exception):  # noqa: N818 (no error)
    """The worker is to end, or somebody waits for something else."""


class Interrupter:
    """Asks every few seconds whether to go on, beside the work.

    Libraries take the pieces of a copy in threads of their own, which are to have
    nothing to do with the database.
    """

    def __init__(self, should_stop: Callable[[], bool]) -> None:
        self._should_stop = should_stop
        self._interrupted = threading.Event()

    def polling(self) -> AbstractContextManager[None]:
        return repeat_in_background(_POLL_SECONDS, self._poll)

    def check(self) -> None:
        """Raise Interrupted if it is time to go."""
        if self._interrupted.is_set():
            raise Interrupted

    def wrap(self, chunks: Iterable[bytes]) -> Iterator[bytes]:
        """The same pieces, for as long as there is time."""
        for chunk in chunks:
            self.check()
            yield chunk

    def _poll(self) -> bool:
        try:
            if self._should_stop():
                self._interrupted.set()
        except (OperationalError, InterfaceError):  # it may come back
            connection.close()
        return not self._interrupted.is_set()
