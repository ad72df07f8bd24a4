"""Commands as somebody types them, and a worker that is a thread of the test."""

import io
import json
from contextlib import contextmanager
from threading import Event, Thread
from types import SimpleNamespace

import pytest
from django.core.management import call_command
from django.db import connection

from clusters.actions import discovery_tokens
from clusters.engine import run, token_writing
from clusters.management import following
from clusters.models import DiscoveryToken, Operation
from tests.engine.conftest import host, shared_world, world  # noqa: F401 (fixtures)


class FakeTerminal(io.StringIO):
    """What a person looks at."""

    def isatty(self):
        return True


@pytest.fixture(autouse=True)
def _in_english(monkeypatch):
    for name in ("LC_ALL", "LC_MESSAGES", "LANG"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
def manage(db):
    """Run a command: its exit code, what it printed, and what it complained of."""

    def run_command(*arguments, on=io.StringIO):
        out, err = on(), io.StringIO()
        code = 0
        try:
            call_command(*arguments, stdout=out, stderr=err)
        except SystemExit as ended:
            code = int(ended.code)
        text = out.getvalue()
        return SimpleNamespace(
            code=code, out=text, err=err.getvalue(), json=lambda: json.loads(text)
        )

    return run_command


@pytest.fixture
def create(manage, host):  # noqa: F811 (the fixture)
    """`create_cluster a --host world` and what the test adds."""

    def ask(*more, name="a", **how):
        return manage("create_cluster", name, "--host", "world", *more, **how)

    return ask


@contextmanager
def worker_thread(begin):
    """A worker in a thread: it begins when it may, and ends with the test."""
    stop = Event()

    def work():
        begin.wait()
        while not stop.wait(0.02):
            for pk in list(Operation.claimable().values_list("pk", flat=True)):
                run.advance_operation(pk)
            for pk in DiscoveryToken.objects.filter(state="asked").values_list("pk"):
                token_writing.process_token(*pk)
        connection.close()

    thread = Thread(target=work)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        begin.set()
        thread.join()


@pytest.fixture
def worker(host, monkeypatch):  # noqa: F811 (the fixture)
    """Goes on with whatever waits, in a thread, until the test is over."""
    monkeypatch.setattr(discovery_tokens, "MAX_WAIT_SECONDS", 60.0)
    begin = Event()
    begin.set()
    with worker_thread(begin):
        yield


@pytest.fixture
def late_worker(host, monkeypatch):  # noqa: F811 (the fixture)
    """Takes nothing before whoever follows an operation was shown that it waits."""
    notice, begin = following.StallDetector.notice, Event()

    def shown(silence, progress):
        begin.set()
        return notice(silence, progress)

    monkeypatch.setattr(following.StallDetector, "notice", shown)
    with worker_thread(begin):
        yield
