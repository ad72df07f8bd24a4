"""Delay the logins of periodic checks after etcd has rejected a password.

Each attempt costs the member a bcrypt hash and a log entry, and can trigger alerts.
"""

from collections.abc import Hashable
from typing import NamedTuple

GRACE_SECONDS = 15.0
MAX_DELAY_SECONDS = 300.0


class _Rejection(NamedTuple):
    first_at: float
    last_at: float
    error: Exception


class LoginBackoff:
    """After a grace period, the delay doubles with each rejection, up to a maximum."""

    def __init__(self) -> None:
        self._rejections: dict[Hashable, _Rejection] = {}

    def check(self, key: Hashable, now: float) -> None:
        """Raise the last rejection again unless another attempt is due."""
        if (found := self._rejections.get(key)) is None:
            return
        delay = min(found.last_at - found.first_at, MAX_DELAY_SECONDS)
        if delay >= GRACE_SECONDS and now < found.last_at + delay:
            raise found.error.with_traceback(None)

    def record_rejection(self, key: Hashable, error: Exception, now: float) -> None:
        for other, found in self._rejections.copy().items():
            if now - found.last_at > 2 * MAX_DELAY_SECONDS:  # no longer checked
                self.forget(other)
        before = self._rejections.get(key)
        first_at = before.first_at if before else now
        self._rejections[key] = _Rejection(first_at, now, error)

    def forget(self, key: Hashable) -> None:
        self._rejections.pop(key, None)
