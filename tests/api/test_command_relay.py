"""Remote commands behind a load balancer, with real web processes and a real broker."""

import json
import os
import pty
import shutil
import signal
import sys
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path

import pytest
import redis
from django.contrib.auth.models import User

from clusters import actions
from clusters.api import command_stream
from clusters.management.terminal.interface import CHUNK_BYTES
from clusters.models import Snapshot
from tests.api.servers import TIMEOUT_SECONDS, Broker, WebServer
from tests.promises.old_release import check_out
from tests.support.backups.stored_snapshots import store_snapshot
from tests.support.etcd.tcp_balancer import tcp_balancer
from tests.support.etcd_files.samples import database, with_checksum
from tests.support.ports import free_port
from tests.up.panels import until
from tests.up.remote_client import RemoteClient, finish

pytestmark = pytest.mark.django_db(transaction=True)

# Every release that has the remote command line
RELEASES = ("aae365d",)
HOME = Path(os.environ["ETCDPANEL_HOME"])
WEB = """
import etcdpanel.asgi, uvicorn
from clusters.api import command_relay
command_relay.FORWARD_SECONDS = {}
uvicorn.main()
"""
WAITS_FOR_INPUT = {"command": "set-heartbeat", "arguments": ["--url-file", "-"]}
QUESTION = "Type bob to"


class PersistentBroker(Broker):
    """A broker that writes its data to `folder`, as in production."""

    def __init__(self, folder):
        super().__init__()
        self.flags = ("--bind", "127.0.0.1", "--appendonly", "yes", "--dir", folder)


class Web(WebServer):
    """A web process that tries for `seconds` to pass input on."""

    def __init__(self, broker, seconds=TIMEOUT_SECONDS / 2):
        super().__init__(broker.url)
        self.url, self.seconds = f"http://127.0.0.1:{self.port}", seconds

    def command(self):
        return [sys.executable, "-c", WEB.format(self.seconds), *super().command()[3:]]


@contextmanager
def running(server):
    try:
        yield server.start()
    finally:
        server.stop()


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    with running(PersistentBroker(tmp_path_factory.mktemp("broker"))) as started:
        yield started


@pytest.fixture(scope="module")
def webs(django_db_setup, broker):
    with running(Web(broker)) as first, running(Web(broker)) as second:
        yield first, second


@pytest.fixture(scope="module")
def impatient(django_db_setup, broker):
    with running(Web(broker, seconds=0)) as started:
        yield started


@pytest.fixture(autouse=True)
def _remove_snapshots():
    """Start and end with no folder, whose ID would be that of another database."""
    shutil.rmtree(HOME / "snapshots", ignore_errors=True)
    yield
    shutil.rmtree(HOME / "snapshots", ignore_errors=True)


@pytest.fixture
def balancer(webs):
    with tcp_balancer([web.url for web in webs]) as started:
        yield started


@pytest.fixture
def token():
    User.objects.create_user("bob")
    return admin_token("root")


@pytest.fixture
def remote(balancer, token, tmp_path):
    return RemoteClient(tmp_path, ETCDPANEL_URL=balancer.url, ETCDPANEL_TOKEN=token)


@pytest.fixture(scope="module", params=["current", *RELEASES])
def release(request, tmp_path_factory):
    """The variables that make `RemoteClient` run the client of a release."""
    if request.param == "current":
        return {}
    folder = tmp_path_factory.mktemp("release") / "code"
    return {"PYTHONPATH": str(check_out(request.param, folder))}


def admin_token(name):
    User.objects.create_superuser(name)
    return actions.create_token(name, "test")


@contextmanager
def prompted(remote, **variables):
    """Yield a `delete-user bob` that waits at its prompt, and a function that types."""
    keyboard, stdin = pty.openpty()
    try:
        with remote.start("delete-user", "bob", stdin=stdin, **variables) as process:
            try:
                shown = ""
                while QUESTION not in shown:
                    shown += process.stdout.read(1) or pytest.fail(shown)
                # Clients up to 0.8.0 miss a signal that arrives just before they read.
                # The first argument is 0 in their `read`, and 1 in a later `select`.
                call = Path(f"/proc/{process.pid}/syscall")
                until(lambda: call.read_text().split()[1:2] in (["0x0"], ["0x1"]))
                yield process, lambda text: os.write(keyboard, text)
            finally:
                process.kill()
    finally:
        os.close(keyboard)
        os.close(stdin)


@contextmanager
def posted(web, token, path, body):
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    with closing(HTTPConnection("127.0.0.1", web.port, TIMEOUT_SECONDS)) as connection:
        connection.request(
            "POST", f"/api/v1/commands/{path}", json.dumps(body), headers
        )
        with connection.getresponse() as response:
            yield response


def send_input(web, token, run_id, **body):
    with posted(web, token, f"{run_id}/input/", body) as response:
        return response.status


def next_event(response, kind):
    return next(e for e in map(json.loads, response) if e["event"] == kind)


def bob_exists():
    return User.objects.filter(username="bob").exists()


def test_prompt_is_answered_through_another_process(remote, release):
    with prompted(remote, **release) as (process, type_in):
        type_in(b"bob\n")

        assert finish(process).returncode == 0
    assert not bob_exists()


def test_ctrl_c_arrives_through_another_process(remote, release):
    with prompted(remote, **release) as (process, _type_in):
        process.send_signal(signal.SIGINT)

        assert finish(process).returncode == 130
    assert bob_exists()


def test_snapshot_travels_in_both_directions(remote, release, tmp_path):
    content = with_checksum(database() + os.urandom(4 * CHUNK_BYTES))
    (tmp_path / "a.db").write_bytes(content)

    remote.succeed("upload-snapshot", "a.db", **release)
    remote.succeed("save-snapshot", str(Snapshot.objects.get().pk), "b.db", **release)
    (tmp_path / "new").mkdir()
    remote.succeed("save-snapshot", str(Snapshot.objects.get().pk), "new/", **release)

    assert (tmp_path / "b.db").read_bytes() == content
    assert [file.read_bytes() for file in (tmp_path / "new").iterdir()] == [content]


def test_broker_stores_no_input_and_cannot_read_it(remote, broker, balancer, webs):
    secret = "http://127.0.0.1:1/a-secret-of-the-client"
    seen = []

    with redis.Redis.from_url(broker.url) as client, client.pubsub() as subscriber:
        subscriber.psubscribe("*")
        assert subscriber.get_message(timeout=TIMEOUT_SECONDS)
        balancer.backends += [webs[1].url] * 9  # all input goes to the second process
        remote.succeed("set-heartbeat", "--url-file", "-", typed=secret)
        client.publish("end", "{}")
        messages = iter(lambda: subscriber.get_message(timeout=TIMEOUT_SECONDS), None)
        while (got := next(messages))["channel"] != b"end":
            seen.append(json.loads(got["data"]))
        changes = client.info("persistence")["rdb_changes_since_last_save"]

    inputs = [message for message in seen if message["type"] == "input"]
    assert inputs
    assert all(message.keys() == {"type", "sender", "data"} for message in inputs)
    assert all(message["data"].startswith("gAAAAA") for message in inputs)  # Fernet
    assert secret not in str(inputs)
    assert changes == 0


def test_only_its_token_reaches_a_run_through_another_process(webs, token):
    first, second = webs
    other = actions.create_token("root", "other")
    ignored = {"input": "reply", "id": 99}

    with posted(first, token, "", WAITS_FOR_INPUT) as events:
        run_id = next_event(events, "start")["id"]
        assert send_input(second, other, run_id, input="interrupt") == 404
        assert send_input(second, token, run_id, **ignored) == 204
        assert send_input(second, token, run_id, input="interrupt") == 204
        assert next_event(events, "exit")["code"] == 130

    until(lambda: send_input(second, token, run_id, **ignored) == 404)


def test_prompt_outlasts_a_restart_of_the_broker(remote, broker, balancer):
    with prompted(remote) as (process, type_in):
        broker.stop()
        try:
            type_in(b"bob\n")
            until(lambda: b'"reply"' in balancer.sent)
        finally:
            broker.start()

        assert finish(process).returncode == 0
    assert not bob_exists()


@pytest.mark.extended
def test_outage_of_the_broker_is_reported(remote, release, broker, balancer, impatient):
    broker.stop()
    try:
        assert "bob" in remote.succeed("list-users", **release)
        with prompted(remote, **release) as (process, type_in):
            balancer.backends[:] = [impatient.url]
            type_in(b"bob\n")
            done = finish(process)
    finally:
        broker.start()

    assert done.returncode == 1
    assert "the panel's broker does not respond" in done.stderr
    assert bob_exists()


def test_ctrl_c_ends_a_command_while_the_broker_is_down(
    remote, broker, balancer, impatient
):
    with prompted(remote) as (process, _type_in):
        balancer.backends[:] = [impatient.url]
        broker.stop()
        try:
            process.send_signal(signal.SIGINT)

            assert finish(process).returncode == 130
        finally:
            broker.start()


@pytest.mark.extended
def test_death_of_the_web_process_is_reported(remote, broker, balancer, impatient):
    with running(Web(broker)) as doomed:
        balancer.backends[:] = [doomed.url]
        with prompted(remote) as (process, type_in):
            doomed.process.kill()
            doomed.process.wait()
            balancer.backends[:] = [impatient.url]
            type_in(b"bob\n")
            done = finish(process)

    assert done.returncode == 1
    assert "The web process that ran this command has stopped" in done.stderr
    assert "etcdpanel operation list" in done.stderr
    assert bob_exists()


def test_reply_goes_to_the_next_process_if_one_is_down(remote, balancer, webs):
    with prompted(remote) as (process, type_in):
        balancer.backends[:] = [webs[1].url, f"http://127.0.0.1:{free_port()}"]
        type_in(b"bob\n")

        assert finish(process).returncode == 0
    assert balancer.connections == 3


def test_waiting_commands_of_two_users_block_nobody_and_hold_no_connection(webs, token):
    web, _other = webs

    with ExitStack() as streams:
        for each in (admin_token("ann"), admin_token("eve")):
            for _ in range(command_stream.COMMANDS.per_user):
                events = streams.enter_context(posted(web, each, "", WAITS_FOR_INPUT))
                next_event(events, "request")
            with posted(web, each, "", WAITS_FOR_INPUT) as refused:
                assert (refused.status, "Retry-After" in refused.headers) == (429, True)

        until(lambda: web.database_connections() == 0)
        with posted(web, token, "", {"command": "list-users"}) as events:
            assert next_event(events, "exit")["code"] == 0


def test_download_that_nobody_reads_holds_no_connection(webs, token):
    web, _other = webs
    snapshot = store_snapshot(HOME, bytes(64 * CHUNK_BYTES))  # more than all buffers
    body = {"command": "save-snapshot", "arguments": [str(snapshot.pk), "a.db"]}

    with posted(web, token, "", body) as events:
        run_id = next_event(events, "start")["id"]
        asked = next_event(events, "request")
        send_input(web, token, run_id, input="reply", id=asked["id"], value={})
        next_event(events, "chunk")

        until(lambda: web.database_connections() == 0)
