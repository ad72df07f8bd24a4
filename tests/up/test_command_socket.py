"""Each end of the socket for local commands, with the test as the other end."""

import errno
import json
import socket
from contextlib import ExitStack
from unittest.mock import Mock

import pytest
from uvicorn import Config, Server

from etcdpanel import command_listener
from etcdpanel.command_listener import CommandListener
from etcdpanel.home import Home
from etcdpanel.remote import forwarding
from etcdpanel.remote.forwarding import ACCEPTED, SocketLink
from tests.up.panels import TIMEOUT_SECONDS

pytestmark = pytest.mark.quick


@pytest.fixture
def connect():
    with ExitStack() as cleanup:

        def make_pair():
            ours, theirs = map(cleanup.enter_context, socket.socketpair())
            ours.settimeout(TIMEOUT_SECONDS)
            return ours, theirs

        yield make_pair


@pytest.fixture
def server():
    made = Server(Config("unused:application", log_config=None))
    made.started = True
    with made.capture_signals():
        yield made


@pytest.fixture
def listener(tmp_path, server, monkeypatch):
    monkeypatch.setattr(command_listener, "MAX_COMMANDS", 1)
    monkeypatch.setattr(command_listener, "RETRY_SECONDS", 0)
    return CommandListener(Home(tmp_path), "same")


@pytest.fixture
def is_accepted(listener, connect):
    """Return a function that offers `logs`, and never starts it."""

    def offer(*arguments):
        ours, theirs = connect()
        settings = {"fingerprint": "same", "variables": {}}
        message = {**settings, "command": "logs", "arguments": arguments}
        ours.sendall(json.dumps(message).encode() + b"\n")
        ours.shutdown(socket.SHUT_WR)
        listener._admit_next(Mock(accept=lambda: (theirs, "")))
        return read_all(ours) == ACCEPTED

    return offer


def read_all(connection):
    with connection.makefile("rb") as received:
        return received.read()


@pytest.mark.parametrize(
    "option", ["--wait", "--wa", "--follow", "--fol", "-f", "-fn5"]
)
def test_waiting_command_is_declined(is_accepted, option):
    assert not is_accepted("shop", option)


def test_similar_arguments_are_accepted(is_accepted):
    assert is_accepted("wait", "--wait-for-clients", "--force", "--grep=-f", "-", "--")


def test_stopping_web_process_declines(is_accepted, server):
    server.should_exit = True

    assert not is_accepted("shop")


def test_listener_outlasts_a_lack_of_files_and_threads(listener, is_accepted, connect):
    no_files = OSError(errno.EMFILE, "Too many open files")
    no_thread = Mock(side_effect=RuntimeError("can't start new thread"))
    ours, theirs = connect()

    listener._admit_next(Mock(accept=Mock(side_effect=no_files)))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(command_listener, "_start_thread", no_thread)
        listener._admit_next(Mock(accept=lambda: (theirs, "")))

    assert read_all(ours) == b""
    assert is_accepted("shop")  # in the only slot


def test_input_is_sent_completely_to_a_slow_panel():
    received = bytearray()

    def send_one_byte(data):
        received.append(data[0])
        return 1

    SocketLink(Mock(send=send_one_byte)).post("run", {"input": "interrupt"})

    assert received == b'{"input": "interrupt"}\n'


def test_panel_learns_that_an_input_stays_incomplete(connect):
    ours, theirs = connect()
    theirs.settimeout(0.01)
    link = SocketLink(theirs)

    with link.events:
        link.post("run", {"value": "x" * (16 << 20)})  # more than the socket buffers

        assert read_all(ours).endswith(b"x")


def test_source_files_are_not_examined_without_a_panel(tmp_path, monkeypatch):
    monkeypatch.setenv("ETCDPANEL_HOME", str(tmp_path))
    monkeypatch.setattr(
        forwarding, "compute_fingerprint", lambda _: pytest.fail("read")
    )

    assert forwarding.forward("etcdpanel", "whoami", []) is None
