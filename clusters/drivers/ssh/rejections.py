"""The delay between rejected logins, because servers ban clients that keep trying."""

import time

from clusters.core.errors import BackendError

RETRY_SECONDS = 2.0
# By default, sshd's PerSourcePenalties accumulate at shorter intervals than this.
MIN_BACKOFF_SECONDS = 5.0
# By default, fail2ban bans an address after 5 failures in 10 minutes.
MAX_BACKOFF_SECONDS = 300.0


class Rejections:
    """The rejections of one host's logins since the last login that succeeded."""

    def __init__(self) -> None:
        self._backs_off = False
        self._error: BackendError | None = None
        self._first_at: float | None = None
        self._retry_at = 0.0

    @property
    def current(self) -> BackendError | None:
        """Return the last rejection, unless it is time to try again."""
        return self._error if time.monotonic() < self._retry_at else None

    def record(self, error: BackendError) -> None:
        now = time.monotonic()
        if self._first_at is None:
            self._first_at = now
        # Short at first: a key is often authorized just after its host was added.
        half = (now - self._first_at) / 2
        backoff = min(max(half, MIN_BACKOFF_SECONDS), MAX_BACKOFF_SECONDS)
        self._error = error
        self._retry_at = now + (backoff if self._backs_off else RETRY_SECONDS)

    def clear(self) -> None:
        self._error = self._first_at = None

    def back_off(self, last_code: str) -> None:
        """Use growing delays from now on; end the current one if the code differs."""
        self._backs_off = True
        if self._error is not None and self._error.code != last_code:
            self._error = None
