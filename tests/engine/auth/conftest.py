"""A worker that answers requests about authentication at once, in this process."""

import pytest

from clusters.actions import authentication, credentials
from clusters.engine.credential_tests import run_credential_test


@pytest.fixture(autouse=True)
def _answering_worker(monkeypatch):
    for module in (authentication, credentials):
        monkeypatch.setattr(module, "enqueue_credentials_test", run_credential_test)


@pytest.fixture
def no_worker(monkeypatch):
    """Return a function after which requests stay unanswered."""

    def stop():
        monkeypatch.setattr(authentication, "enqueue_credentials_test", lambda _: None)
        monkeypatch.setattr(authentication, "MAX_WAIT_SECONDS", 0.0)
        monkeypatch.setattr(authentication, "BRIEF_WAIT_SECONDS", 0.0)

    return stop
