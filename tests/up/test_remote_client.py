"""The remote client's choice of a panel, and its answers to a scripted server."""

import base64
import io
import json
import signal
import ssl
import sys
import threading
from datetime import UTC, datetime, timedelta
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from clusters.pki.certificates import Subject, create_ca, issue
from etcdpanel.remote import client, selection
from etcdpanel.remote.connection import Connection
from etcdpanel.remote.dispatch import run_remotely
from etcdpanel.remote.errors import ClientError
from etcdpanel.remote.permissions import Permissions
from etcdpanel.remote.selection import select_target, split_url_option
from etcdpanel.remote.target import SavedLogins, Target, normalize_url, save_logins
from tests.support.ports import free_port

SAVED = Target("http://127.0.0.1:1", "saved")
OTHER_URL = "http://127.0.0.2:1"
START = {"event": "start", "id": "run"}
EXIT = {"event": "exit", "code": 0}
BAD_GATEWAY = (502, ["Bad Gateway"])
THROTTLED = (429, [{"code": "throttled"}])
NO_SUCH_RUN = (404, [{"code": "no_such_run"}])


class ScriptedPanel(BaseHTTPRequestHandler):
    """Answers a command with the server's `script`, and collects the inputs."""

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.received.append(body)
        status, lines = (204, []) if "input" in body else self.server.script
        if "input" in body and self.server.failures:
            status, lines = self.server.failures.pop(0)
        self.send_response(status)
        self.send_header("Content-Type", "application/x-ndjson")
        self.send_header("Location", "/elsewhere/")
        self.send_header("Retry-After", str(self.server.retry_after))
        self.end_headers()
        self.wfile.write(b"".join(json.dumps(line).encode() + b"\n" for line in lines))

    def log_message(self, *_):
        pass


@pytest.fixture(autouse=True)
def _machine_without_a_panel(monkeypatch, tmp_path):
    for name in ("URL", "TOKEN", "HOME", "DATABASE_URL", "CA_FILE", "ALLOW_HTTP"):
        monkeypatch.delenv(f"ETCDPANEL_{name}", raising=False)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    monkeypatch.setattr(selection, "default_home", lambda: tmp_path / "home")
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def server(monkeypatch):
    with ThreadingHTTPServer(("127.0.0.1", free_port()), ScriptedPanel) as started:
        started.received, started.failures, started.retry_after = [], [], 0
        monkeypatch.setenv("ETCDPANEL_URL", f"http://127.0.0.1:{started.server_port}")
        monkeypatch.setenv("ETCDPANEL_TOKEN", "token")
        thread = threading.Thread(target=started.serve_forever, args=[0.01])
        thread.start()
        yield started
        started.shutdown()
        thread.join()


def run(server, line, *events, status=200):
    server.script = status, events
    return run_remotely("etcdpanel", line.split())


def request(method, **arguments):
    return {"event": "request", "id": 1, "method": method, "arguments": arguments}


def test_saved_login_applies_only_without_a_local_home(tmp_path, monkeypatch):
    assert select_target(None, "list-clusters") is None
    save_logins(SavedLogins({SAVED.url: SAVED}))
    assert select_target(None, "list-clusters") == SAVED

    (tmp_path / "home/run").mkdir(parents=True)  # as any local command leaves it
    assert select_target(None, "list-clusters") == SAVED
    (tmp_path / "home/run/lock").touch()
    assert select_target(None, "list-clusters") is None
    assert select_target(SAVED.url, "list-clusters") == SAVED
    monkeypatch.setenv("ETCDPANEL_URL", SAVED.url)
    assert select_target(None, "list-clusters") == SAVED


def test_empty_url_with_a_token_selects_no_panel(monkeypatch):
    monkeypatch.setenv("ETCDPANEL_URL", "")
    assert select_target(None, "delete-cluster") is None

    monkeypatch.setenv("ETCDPANEL_TOKEN", "variable")
    with pytest.raises(ClientError, match="ETCDPANEL_URL is empty"):
        select_target(None, "delete-cluster")


def test_token_is_sent_only_to_its_own_panel(monkeypatch):
    save_logins(SavedLogins({SAVED.url: SAVED}))
    monkeypatch.setenv("ETCDPANEL_URL", SAVED.url)
    monkeypatch.setenv("ETCDPANEL_TOKEN", "variable")

    assert select_target(None, "list-clusters").token == "variable"
    with pytest.raises(ClientError, match="no API token"):
        select_target(OTHER_URL, "list-clusters")


@pytest.mark.parametrize(
    "command", ["reconcile", "migrate", "collectstatic", "axes_reset", "changepassword"]
)
def test_django_commands_and_reconcile_stay_local(command, monkeypatch):
    monkeypatch.setenv("ETCDPANEL_URL", SAVED.url)

    assert select_target(None, command) is None
    with pytest.raises(ClientError, match="only on the panel's machine"):
        select_target(SAVED.url, command)


@pytest.mark.parametrize(
    ("line", "url", "rest"),
    [
        ("--url=a list-clusters --json", "a", "list-clusters --json"),
        ("show-cluster --url a shop", "a", "show-cluster shop"),
        ("--url a add_channel c --url b", "a", "add_channel c --url b"),
        ("show-cluster -- --url a", None, "show-cluster -- --url a"),
    ],
)
def test_url_option_is_separated_from_the_command(line, url, rest):
    assert split_url_option(line.split()) == (url, rest.split())


@pytest.mark.parametrize(
    "url",
    ["", "panel", "ftp://a", "http://u:p@a", "http://a:x", "http://a/?b", "http://["],
)
def test_invalid_url_is_refused(url):
    with pytest.raises(ClientError, match="URL is invalid"):
        normalize_url(url)


def test_plain_http_to_another_machine_needs_consent():
    target = Target("http://panel.invalid", "token")  # nothing connects to it

    with pytest.raises(ClientError, match="without encryption"):
        Connection(target)
    assert Connection(target._replace(allow_http=True)).url == target.url


def test_private_ca_is_trusted_only_if_named(server, monkeypatch, tmp_path, capsys):
    now, day = datetime.now(UTC), timedelta(days=1)
    authority = create_ca("panel", now)
    subject = Subject(common_name="panel", names=("127.0.0.1",))
    pair = issue(authority, subject, now, day)
    (tmp_path / "ca.pem").write_text(authority.certificate)
    (tmp_path / "server.pem").write_text(pair.certificate + pair.key)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "server.pem")

    def accept():
        connection, address = server.socket.accept()
        return context.wrap_socket(connection, server_side=True), address

    server.get_request = accept
    monkeypatch.setenv("ETCDPANEL_URL", f"https://127.0.0.1:{server.server_port}")

    assert run(server, "list-clusters", START, EXIT) == 1
    assert "not trusted" in capsys.readouterr().err
    assert server.received == []
    monkeypatch.setenv("ETCDPANEL_CA_FILE", "ca.pem")
    assert run(server, "list-clusters", START, EXIT) == 0


@pytest.mark.parametrize(
    ("status", "events", "message"),
    [
        (307, [], "redirects to '/elsewhere/'"),
        (404, [{"code": "not_found"}], "too old for the remote command line"),
        (409, [{"code": "no_such_command"}], "older than this client"),
        (502, ["Bad Gateway"], "HTTP 502"),
        (200, [START], "An operation that has started continues"),
        (200, [START, "text"], "not as a panel does"),
        (200, [{"event": "busy"}], "too many commands"),
        (200, [START, request("run_shell")], "client is too old"),
    ],
)
def test_failure_is_explained(server, capsys, status, events, message):
    assert run(server, "list-clusters", *events, status=status) == 1

    assert message in capsys.readouterr().err
    assert len(server.received) == 1


def test_output_that_the_shell_cannot_encode_is_explained(server, monkeypatch):
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(io.BytesIO(), "ascii"))
    server.script = 200, (START, {"event": "stdout", "text": "规则"}, EXIT)
    connection = Connection(select_target(None, "list-alert-rules"))

    with pytest.raises(ClientError, match="shell's encoding"):
        client.RemoteCommand(connection, "list-alert-rules", []).run("etcdpanel")


def test_url_of_a_page_is_explained(server, capsys, monkeypatch):
    url = f"http://127.0.0.1:{server.server_port}/clusters/"
    monkeypatch.setenv("ETCDPANEL_URL", url)

    assert run(server, "list-clusters", "Not Found", status=404) == 1

    assert "Leave out /clusters," in capsys.readouterr().err


@pytest.mark.parametrize(
    "asked",
    [
        request("open_file", path="secret", max_bytes=None),
        request("inspect", path="secret"),
        request("etcdctl_variables"),
        request("write_file", path="named", size=0),
        request("write_files", folder=".", files={"secret": ""}, private=False),
    ],
    ids=lambda asked: asked["method"],
)
def test_request_that_the_command_line_does_not_cover_fails(server, tmp_path, asked):
    for name in ("secret", "named"):
        (tmp_path / name).write_text("text")

    assert run(server, "upload-snapshot named", START, asked, EXIT) == 0

    assert "the command line does not name" in server.received[1]["error"]
    assert [path.read_text() for path in tmp_path.iterdir()] == ["text", "text"]


@pytest.mark.parametrize("name", ["../a.db", "/a.db", ".profile", "a/b.db", ""])
def test_named_folder_takes_only_plain_file_names(name):
    with pytest.raises(PermissionError):
        Permissions("export-cluster", ["a", "--to", "b"]).require_write_into(
            "b", [name]
        )
    with pytest.raises(PermissionError):
        Permissions("save-snapshot", ["a", "b"]).require_write(f"b/{name}/../x")


def test_ctrl_c_just_before_a_prompt_does_not_wait_for_input(server, monkeypatch):
    monkeypatch.setattr(
        sys.stdout, "flush", partial(signal.raise_signal, signal.SIGINT)
    )
    question = {"event": "stdout", "text": "Type shop: "}
    ended = {"event": "exit", "code": 130}

    try:
        code = run(
            server, "delete-cluster a", START, question, request("read_line"), ended
        )
    finally:
        monkeypatch.undo()

    assert code == 130
    assert server.received[1:] == [{"input": "interrupt"}]


@pytest.mark.parametrize(
    ("failures", "code", "inputs"),
    [
        ([BAD_GATEWAY], 0, 2),
        ([BAD_GATEWAY, NO_SUCH_RUN], 0, 2),  # the first reply arrived and ended the run
        ([BAD_GATEWAY] * 3, 1, 3),
        ([NO_SUCH_RUN], 1, 1),
    ],
)
def test_reply_is_repeated_after_a_failure_of_the_proxy(
    server, monkeypatch, failures, code, inputs
):
    monkeypatch.setattr(client, "RETRY_SECONDS", (0, 0))
    server.failures += failures
    asked = request("inspect", path="a.db")

    assert run(server, "upload-snapshot a.db", START, asked, EXIT) == code

    assert server.received[1:] == [server.received[1]] * inputs


@pytest.mark.parametrize(("retry_after", "code", "inputs"), [(0, 0, 21), (601, 1, 1)])
def test_reply_is_repeated_while_the_panel_is_at_a_limit(
    server, monkeypatch, retry_after, code, inputs
):
    monkeypatch.setattr(client, "MIN_THROTTLED_PAUSE_SECONDS", 0)
    server.failures, server.retry_after = [THROTTLED] * 20, retry_after
    asked = request("inspect", path="a.db")

    assert run(server, "upload-snapshot a.db", START, asked, EXIT) == code

    assert server.received[1:] == [server.received[1]] * inputs


def test_large_file_is_sent_in_chunks_that_fit_a_request(server, tmp_path):
    content = bytes(range(256)) * 5000
    (tmp_path / "a.db").write_bytes(content)
    opened = request("open_file", path="a.db", max_bytes=None)

    run(
        server,
        "upload-snapshot a.db",
        START,
        opened,
        *[request("read_chunk")] * 4,
        EXIT,
    )

    chunks = [reply["value"] for reply in server.received[2:]]
    assert b"".join(map(base64.b64decode, chunks)) == content
    assert chunks[-1] == ""
    assert max(map(sys.getsizeof, chunks)) < 1_000_000


def test_interrupted_download_keeps_the_earlier_file(server, tmp_path):
    (tmp_path / "a.db").write_text("earlier")
    events = (
        request("write_file", path="a.db", size=9),
        {"event": "chunk", "data": "YQ=="},
    )

    assert run(server, "save-snapshot shop a.db", START, *events) == 1

    assert [path.read_text() for path in tmp_path.iterdir()] == ["earlier"]


def test_a_second_ctrl_c_does_not_wait_for_a_frozen_panel(server, monkeypatch):
    thawed, respond = threading.Event(), ScriptedPanel.do_POST
    pauses = iter([0])

    def freeze_at_the_input(handler):
        if not server.received:
            return respond(handler)
        # Python misses a signal that arrives just before it waits for the response.
        while not thawed.wait(next(pauses, 10)):
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
        return None

    with monkeypatch.context() as patch:
        patch.setattr(ScriptedPanel, "do_POST", freeze_at_the_input)
        patch.setattr("etcdpanel.remote.connection.TIMEOUT_SECONDS", None)
        patch.setattr(sys.stdout, "flush", partial(signal.raise_signal, signal.SIGINT))
        try:
            assert (
                run(server, "list-clusters", START, {"event": "stdout", "text": ""})
                == 130
            )
        finally:
            thawed.set()
