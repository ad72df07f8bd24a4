"""Periodic checks try a rejected password less and less often."""

from contextlib import suppress

from clusters.etcd.login_backoff import LoginBackoff


def test_attempts_become_rarer_until_the_password_works_or_changes():
    backoff, attempts = LoginBackoff(), []
    for now in range(0, 1200, 5):
        with suppress(PermissionError):
            backoff.check("old", now)
            attempts.append(now)
            backoff.record_rejection("old", PermissionError(), now)
    assert attempts == [0, 5, 10, 15, 30, 60, 120, 240, 480, 780, 1080]
    backoff.check("new", 1200)
    backoff.forget("old")
    backoff.check("old", 1200)
