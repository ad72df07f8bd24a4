"""Database connections and error handling for the threads of health checks."""

import logging
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from django.db import InterfaceError, OperationalError, connection

log = logging.getLogger(__name__)

MAX_CONNECTIONS = 4

_slots = threading.Semaphore(MAX_CONNECTIONS)
_current = threading.local()


@contextmanager
def database_slot() -> Iterator[None]:
    """Wait for one of the process's slots, and close the connection afterwards."""
    with _slots:
        _current.has_slot = True
        try:
            yield
        finally:
            _current.has_slot = False
            connection.close()


@contextmanager
def network_call() -> Iterator[None]:
    """Free this thread's database slot, if it has one, during a call that may hang."""
    if not getattr(_current, "has_slot", False):
        yield
        return
    if connection.vendor != "sqlite":  # which has no limit, and is slow to reopen
        connection.close()
    _current.has_slot = False
    _slots.release()
    try:
        yield
    finally:
        _slots.acquire()
        _current.has_slot = True


@contextmanager
def logged_errors(subject: str = "A health check") -> Iterator[None]:
    """Log any error, so that the thread continues with its next job."""
    try:
        yield
    except (OperationalError, InterfaceError) as error:
        log.warning("%s could not use the database: %s", subject, error)
        connection.close()
    except Exception:
        log.exception("%s failed; the others continue.", subject)
