"""Backup, verification, restore and recovery of clusters with authentication."""

from contextlib import closing

import pytest
import requests

from clusters.core.auth.restore import RESTART_PASSWORD_CLIENTS
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.metrics.parsing import parse_page, without_bump_entry
from clusters.core.metrics.series import Series
from clusters.etcd import auth
from clusters.etcd.compat import etcdrpc, grpc, open_client
from tests.scenarios.backups.test_restore import snapshots_for
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.data_loss import lose_container, lose_process
from tests.scenarios.discovery_setup import KINDS, LINES, version
from tests.scenarios.panels import ports
from tests.up.panels import until

FIRST = EtcdLogin(user="root", password="first: one")
SECOND = EtcdLogin(user="root", password="second")
ADVICE = str(RESTART_PASSWORD_CLIENTS)


class PasswordClient:
    """Keeps its token until etcd rejects it, as etcd's Go client does."""

    def __init__(self, endpoint):
        host, _, port = endpoint.rpartition(":")
        self.address = host, int(port)
        login = etcdrpc.AuthenticateRequest(name="root", password=FIRST.password)
        with closing(open_client(*self.address, 30)) as client:
            self.token = etcdrpc.AuthStub(client.channel).Authenticate(login, 30).token

    def put(self, key):
        """Write over a new connection; return the gRPC status's name, or HANGS.

        The call has no deadline: etcd would reject the token when that has passed.
        """
        request, metadata = etcdrpc.PutRequest(key=key), (("token", self.token),)
        with closing(open_client(*self.address, 30)) as client:
            try:
                client.kvstub.Put.future(request, metadata=metadata).result(4)
            except grpc.FutureTimeoutError:
                return "HANGS"
            except grpc.RpcError as error:
                return error.code().name
        return "OK"


def call_member(endpoint, login, call):
    host, _, port = endpoint.rpartition(":")
    # A cached token from before a restore would use up most of the timeout.
    auth._tokens.clear()
    client = auth.open_member(host, int(port), 6.0, login)
    try:
        return call(client)
    finally:
        client.close()


def keys(driven, name, login):
    """Return the cluster's keys, asserting that all members have the same."""

    def held(client):
        return frozenset(
            found.key for _, found in client.get_prefix("key-", keys_only=True)
        )

    found = {call_member(one, login, held) for one in endpoints(driven, name)}
    assert len(found) == 1
    return found.pop()


def enable_authentication(client):
    auth = etcdrpc.AuthStub(client.channel)
    auth.UserAdd(etcdrpc.AuthUserAddRequest(name="root", password=FIRST.password))
    auth.RoleAdd(etcdrpc.AuthRoleAddRequest(name="root"))
    auth.UserGrantRole(etcdrpc.AuthUserGrantRoleRequest(user="root", role="root"))
    auth.AuthEnable(etcdrpc.AuthEnableRequest())


def change_password(client):
    """Authenticate, then change the password with the returned token."""
    auth = etcdrpc.AuthStub(client.channel)
    token = auth.Authenticate(
        etcdrpc.AuthenticateRequest(name="root", password=FIRST.password)
    ).token
    auth.UserChangePassword(
        etcdrpc.AuthUserChangePasswordRequest(name="root", password=SECOND.password),
        metadata=(("token", token),),
    )


def set_login(driven, name, login):
    body = {"user": login.user, "password": login.password}
    return driven.ask("PUT", f"/clusters/{name}/login/", body)


def wait_for_note(driven, name, code, words=""):
    """Wait until the cluster is healthy and has the given note.

    etcd 3.4 does not respond while it hashes a new password.
    """

    def found():
        health = driven.get(f"/clusters/{name}/")["verdict"]
        texts = [n["what"] for n in health["notes"] if n["code"] == code]
        return health["state"] == "healthy" and any(words in what for what in texts)

    until(found, 60, explain=lambda: driven.get(f"/clusters/{name}/")["verdict"])


@pytest.fixture
def locked(discovery_panel, host, line, name):
    """Create a cluster with keys and authentication enabled."""
    driven = discovery_panel.driven
    body = discovery_panel.body("static", host, name, version=version(line))
    submit_and_wait(driven, "POST", "/clusters/", body)
    (first, *_) = endpoints(driven, name)
    for number in range(20):
        call_member(first, None, lambda client, n=number: client.put(f"key-{n}", "x"))
    call_member(first, None, enable_authentication)
    return driven


@pytest.mark.parametrize("host", KINDS)
@pytest.mark.parametrize("line", LINES)
def test_authenticated_cluster_is_backed_up_and_restored(locked, line, host, name):
    driven = locked
    before = keys(driven, name, FIRST)
    wait_for_note(driven, name, "auth_on", "has no etcd credentials")
    _, answer = driven.ask("POST", f"/clusters/{name}/snapshots/")
    assert driven.ended(answer["operation"])["code"] == "login_needed"
    status, answer = set_login(driven, name, SECOND)
    assert (status, answer["errors"]["password"][0]["code"]) == (400, "login_refused")
    assert set_login(driven, name, FIRST)[0] == 200
    wait_for_note(driven, name, "logged_in")

    submit_and_wait(driven, "POST", f"/clusters/{name}/snapshots/")
    (snapshot,) = driven.get(f"/clusters/{name}/snapshots/")["results"]
    assert snapshot["manifest"]["authentication"]
    assert (snapshot["is_sound"], snapshot["keys"]) == (True, 20)
    submit_and_wait(driven, "POST", f"/snapshots/{snapshot['id']}/prove/")
    verification = driven.get(f"/snapshots/{snapshot['id']}/")["manifest"]["proof"]
    assert (verification["sound"], verification["same"]) == (True, True)
    submit_and_wait(driven, "POST", f"/clusters/{name}/free-space/")

    # The old password comes back with the snapshot.
    call_member(endpoints(driven, name)[0], None, change_password)
    wait_for_note(driven, name, "auth_on", "rejects")
    assert set_login(driven, name, SECOND)[0] == 200
    restore = f"/snapshots/{snapshot['id']}/restore/"
    submit_and_wait(driven, "POST", restore, {"in_place": True, "confirm": name})
    wait_for_note(driven, name, "auth_on", "rejects")
    assert set_login(driven, name, FIRST)[0] == 200
    assert keys(driven, name, FIRST) == before

    other = f"{name}-2"
    try:
        submit_and_wait(driven, "POST", restore, {"name": other, **ports()})
        wait_for_note(driven, other, "logged_in")
        assert keys(driven, other, FIRST) == before
    finally:
        driven.succeeded(driven.delete(other))


@pytest.mark.parametrize("host", ["local"])
@pytest.mark.parametrize("line", ["3.5", "3.7"])
def test_a_password_client_hangs_until_it_is_restarted_as_advised(
    locked, line, host, name
):
    driven, endpoint = locked, endpoints(locked, name)[0]
    assert set_login(driven, name, FIRST)[0] == 200
    submit_and_wait(driven, "POST", f"/clusters/{name}/snapshots/")
    snapshot = driven.get(f"/clusters/{name}/snapshots/")["results"][0]["id"]
    # The token's Raft index must exceed what the restored cluster reaches by itself.
    client = PasswordClient(endpoint)
    assert {client.put(b"later") for _ in range(100)} == {"OK"}
    client = PasswordClient(endpoint)

    path, body = f"/snapshots/{snapshot}/restore/", {"in_place": True, "confirm": name}
    preview = driven.ask("POST", f"{path}?dry_run=true", body)[1]
    assert (preview["keys_now"], preview["keys_afterwards"]) == (21, 20)
    assert [warning["message"] for warning in preview["warnings"]] == [ADVICE]
    assert submit_and_wait(driven, "POST", path, body)["advice"] == ADVICE
    metrics = requests.get(f"http://{endpoint}/metrics", timeout=30).text
    assert "etcd_debugging_mvcc_keys_total 21\n" in metrics
    assert without_bump_entry(parse_page(metrics)).gauges[Series.KEYS] == 20
    assert client.put(b"hangs") == "HANGS"
    assert PasswordClient(endpoint).put(b"key-0") == "OK"

    lines = driven.manage(
        "undo_restore", name, "--confirm", name, "--wait"
    ).splitlines()
    assert (lines[0], lines[-1]) == ("20 keys now, 21 afterwards.", ADVICE)


@pytest.mark.parametrize("host", KINDS)
@pytest.mark.parametrize("line", ["3.4", "3.7"])
def test_authenticated_cluster_is_recovered_from_quorum_loss(locked, line, host, name):
    driven = locked
    before = keys(driven, name, FIRST)
    assert set_login(driven, name, FIRST)[0] == 200
    for member in ("etcd1", "etcd2"):
        if host == "docker":
            lose_container(name, member)
        else:
            lose_process(driven.panel, name, member)
    until(lambda: _recommended_action(driven, name) == "recover", 120)
    path = f"/clusters/{name}/recover/"
    warnings = driven.ask("POST", f"{path}?dry_run=true", {})[1]["warnings"]
    assert ADVICE in [warning["message"] for warning in warnings]
    assert submit_and_wait(driven, "POST", path, {"confirm": name})["advice"] == ADVICE
    assert keys(driven, name, FIRST) == before
    wait_for_note(driven, name, "logged_in")
    (snapshot,) = snapshots_for(driven, name, "recovery")
    assert snapshot["manifest"]["authentication"]


def _recommended_action(driven, name):
    found = driven.get(f"/clusters/{name}/")["next_act"]
    return found and found["offer"]
