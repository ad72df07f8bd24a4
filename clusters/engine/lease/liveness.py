"""Show other machines that the owner of an operation is alive (PostgreSQL only).

An advisory lock on a separate connection ends with the process that took it, so a
takeover need not wait for the lease to expire. A frozen process keeps its lock until
its lease expires. SQLite is used on one machine, where PIDs are enough.
"""

import uuid
from types import TracebackType
from typing import Self

from django.db import connection
from django.db.backends.base.base import BaseDatabaseWrapper

from clusters.engine import wiring
from clusters.models import Operation

_INT4 = 2**31


class LivenessLock:
    """An advisory lock that is held while a worker runs a claimed operation."""

    def __init__(self) -> None:
        self._connection: BaseDatabaseWrapper | None = None

    def acquire(self, operation: Operation) -> None:
        """Take the lock of a claim, before the claim is committed."""
        if connection.vendor != "postgresql":
            return
        self._connection = connection.copy()
        with self._connection.cursor() as cursor:
            key = _key(operation.pk, operation.fence)
            cursor.execute("SELECT pg_advisory_lock(%s, %s)", key)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        if self._connection is not None:
            self._connection.close()


def is_lock_released(operation_id: uuid.UUID, fence: int) -> bool:
    """Return whether the advisory lock of a claim is no longer held."""
    if connection.vendor != "postgresql":
        return False
    key = _key(operation_id, fence)
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_try_advisory_lock(%s, %s)", key)
        row = cursor.fetchone()
        if not row or not row[0]:
            return False
        cursor.execute("SELECT pg_advisory_unlock(%s, %s)", key)
    return True


def database_restarted_since_renewal(operation: Operation) -> bool:
    """Return whether the database restarted after the last lease renewal.

    The restart dropped all locks, so a missing lock says nothing about the owner.
    """
    if connection.vendor != "postgresql" or operation.lease_until is None:
        return False
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_postmaster_start_time()")
        (began,) = cursor.fetchone()
    return bool(began > operation.lease_until - wiring.get_lease_duration())


def _key(operation_id: uuid.UUID, fence: int) -> tuple[int, int]:
    return operation_id.int % _INT4, fence % _INT4
