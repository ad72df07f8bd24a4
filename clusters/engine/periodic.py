"""Periodic database work in a background thread."""

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from django.db import connection


@contextmanager
def repeat_in_background(seconds: float, tick: Callable[[], bool]) -> Iterator[None]:
    """Call `tick` at this interval until it returns False or the block ends."""
    stop = threading.Event()

    def run() -> None:
        try:
            while not stop.wait(seconds) and tick():
                pass
        finally:
            connection.close()

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
