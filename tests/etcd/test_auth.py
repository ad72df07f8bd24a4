"""Clusters with authentication: using credentials and reporting bad ones."""

import hashlib
from dataclasses import replace
from unittest import mock

import pytest

from clusters.core.errors import BackendError
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.health.write_blockers import NOSPACE, Alarm
from clusters.etcd import auth
from clusters.etcd.auth import try_login
from clusters.etcd.compat import etcdrpc, open_client
from clusters.etcd.maintenance import EtcdMaintenance
from clusters.etcd.membership import EtcdMembership
from clusters.etcd.snapshots import EtcdSnapshots, accepts_writes
from clusters.etcd.status import probe
from tests.etcd.test_snapshots import put
from tests.etcd.test_status import TIMEOUT, enable_auth
from tests.up.panels import until

ROOT = EtcdLogin(user="root", password="x")
WRONG = EtcdLogin(user="root", password="y")
LINES = ["3.4", "3.5", "3.6", "3.7"]


@pytest.fixture(autouse=True)
def _no_token_is_known():
    auth._tokens.clear()


def start_with_auth(site):
    """Start the cluster, enable authentication and return the first endpoint."""
    site.build()
    member = site.spec.members[0]
    endpoint = site.spec.endpoint(member)
    put(endpoint, "key", "value")
    enable_auth(member)
    return endpoint


@pytest.mark.real
@pytest.mark.parametrize("line", LINES)
def test_all_calls_work_with_credentials(site_with, line):
    site = site_with(line, 1)
    endpoint = start_with_auth(site)

    report = probe(endpoint, TIMEOUT, ROOT)
    assert (report.serves, report.wants_login, report.is_authenticated) == (
        True,
        True,
        True,
    )
    assert report.cluster_id
    assert [member.name for member in report.members] == ["etcd1"]

    calls = EtcdSnapshots(endpoint, ROOT)
    assert calls.hashed(report.revision).hash_kv
    assert calls.keys(report.revision) == 1
    *pieces, trailer = calls.copy(lambda: False)
    assert hashlib.sha256(b"".join(pieces)).digest() == trailer
    assert accepts_writes(endpoint, ROOT)

    listed = EtcdMembership(endpoint, ROOT)
    assert len(listed.listed()) == 1
    assert listed.alarmed() == frozenset()
    listed.add_learner("http://127.0.0.1:9")
    (new,) = [member.id for member in listed.listed() if member.is_learner]
    listed.remove(new)
    listed.disarm(report.member_id)

    space = EtcdMaintenance(endpoint, ROOT)
    space.compact(report.revision)
    space.defragment()
    assert space.alarms() == frozenset()
    space.disarm(Alarm(NOSPACE, report.member_id))
    space.test_write()


@pytest.mark.real
@pytest.mark.parametrize("line", LINES)
def test_wrong_password_is_reported_and_member_stays_healthy(site_with, line):
    endpoint = start_with_auth(site_with(line, 1))
    report = probe(endpoint, TIMEOUT, WRONG)
    assert (report.serves, report.wants_login, report.is_authenticated) == (
        True,
        True,
        False,
    )
    assert report.is_login_refused
    for call in (
        lambda: EtcdSnapshots(endpoint, WRONG).hashed(0),
        lambda: list(EtcdSnapshots(endpoint, WRONG).copy(lambda: False)),
        lambda: (
            accepts_writes(endpoint, WRONG) and EtcdSnapshots(endpoint, WRONG).keys(0)
        ),
        lambda: EtcdMaintenance(endpoint, WRONG).defragment(),
        lambda: EtcdMembership(endpoint, WRONG).add_learner("http://127.0.0.1:9"),
    ):
        with pytest.raises(BackendError) as error:
            call()
        assert error.value.code == "login_refused"
        assert "set-credentials" in str(error.value.advice)


@pytest.mark.real
@pytest.mark.parametrize("line", ["3.4", "3.7"])
def test_only_credentials_with_full_rights_are_accepted(site_with, line):
    site = site_with(line, 1)
    site.build()
    endpoint = site.spec.endpoint(site.spec.members[0])
    assert auth_error_code(endpoint, ROOT) == "login_not_wanted"
    member = site.spec.members[0]
    with open_client("127.0.0.1", member.client_port, TIMEOUT) as client:
        auth = etcdrpc.AuthStub(client.channel)
        auth.UserAdd(etcdrpc.AuthUserAddRequest(name="reader", password="x"))
    enable_auth(member)
    try_login(endpoint, ROOT, TIMEOUT)
    assert auth_error_code(endpoint, WRONG) == "login_refused"
    assert auth_error_code(endpoint, replace(ROOT, user="nobody")) == "login_refused"
    assert auth_error_code(endpoint, replace(ROOT, user="reader")) == "login_too_weak"
    site.remove(member)
    assert auth_error_code(endpoint, ROOT) == "member_down"


def auth_error_code(endpoint, credentials):
    with pytest.raises(BackendError) as error:
        try_login(endpoint, credentials, 5.0)
    return error.value.code


@pytest.mark.real
@pytest.mark.parametrize("line", ["3.4", "3.7"])
def test_auth_token_is_cached_and_renewed_when_invalid(site_with, line):
    endpoint = start_with_auth(site_with(line, 1))
    assert probe(endpoint, TIMEOUT, ROOT).is_authenticated
    ((key, token),) = auth._tokens.items()
    assert probe(endpoint, TIMEOUT, ROOT).is_authenticated
    assert auth._tokens == {key: token}
    auth._tokens[key] = "nobody.1"
    assert EtcdSnapshots(endpoint, ROOT).keys(0) == 1
    assert auth._tokens[key] not in {token, "nobody.1"}


@pytest.mark.real
@pytest.mark.parametrize("line", ["3.4", "3.7"])
def test_token_from_before_a_restore_is_replaced(site_with, line, monkeypatch):
    """etcd waits for the log entry that issued the token, which never arrives."""
    endpoint = start_with_auth(site_with(line, 1))
    assert probe(endpoint, TIMEOUT, ROOT).is_authenticated
    ((key, token),) = auth._tokens.items()
    auth._tokens[key] = f"{token.partition('.')[0]}.999999"
    report = probe(endpoint, 4.0, ROOT)
    assert (report.serves, report.is_authenticated) == (True, True)

    monkeypatch.setattr(auth, "_CACHED_TOKEN_READ_SECONDS", 0.5)
    auth._tokens[key] = f"{token.partition('.')[0]}.999999"
    with mock.patch.object(auth, "_with_token", wraps=auth._with_token) as attempts:
        assert EtcdSnapshots(endpoint, ROOT).keys(0) == 1
    _, _, seconds = attempts.call_args_list[0].args
    assert seconds == 0.5, "the stale token does not get half of the call's 30 s"


@pytest.mark.real
@pytest.mark.parametrize("line", ["3.4", "3.7"])
def test_without_quorum_only_a_cached_token_works(site_with, line):
    site = site_with(line, 3)
    endpoint = start_with_auth(site)
    assert probe(endpoint, TIMEOUT, ROOT).is_authenticated
    for member in site.spec.members[1:]:
        site.remove(member)
    report = without_leader(endpoint)
    assert (report.reachable, report.is_authenticated) == (True, True)
    assert EtcdSnapshots(endpoint, ROOT).keys(0) == 1
    auth._tokens.clear()
    report = without_leader(endpoint)
    assert (report.reachable, report.is_authenticated) == (True, False)
    assert (report.wants_login, report.is_login_refused) == (True, False)


def without_leader(endpoint):
    return until(
        lambda: probe(endpoint, 1.0, ROOT),
        holds=lambda report: report.error == "no leader",
    )


def test_no_password_is_printed():
    assert "x" not in repr(ROOT).replace("Login", "")
