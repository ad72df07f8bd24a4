"""The text of the client examples; tests/clients/test_examples.py runs them."""

import ast
from dataclasses import replace

import pytest
import yaml

from clusters.core.etcd.access import Endpoint
from clusters.core.tls.snippets import Target, client_snippets

pytestmark = pytest.mark.quick

PROGRAMS = ["etcdctl", "curl", "python", "go", "java", "node"]
ADDRESSES, NAMES = ("192.0.2.1", "192.0.2.2"), ("shop-etcd1", "shop-etcd2")


def snippets(hosts=ADDRESSES, scheme="http", **fields):
    first = Endpoint(scheme=scheme, host="", port=2379)
    target = Target(endpoints=tuple(replace(first, host=h) for h in hosts), **fields)
    return {snippet.key: snippet for snippet in client_snippets(target)}


def test_kube_apiserver_is_left_out_only_if_it_would_need_a_password():
    everything = [*PROGRAMS, "patroni", "kubernetes"]

    assert list(snippets()) == everything
    assert list(snippets(scheme="https", wants_login=True)) == everything
    assert list(snippets(wants_login=True)) == everything[:-1]


@pytest.mark.parametrize("wants_login", [False, True])
@pytest.mark.parametrize("scheme", ["http", "https"])
@pytest.mark.parametrize("hosts", [ADDRESSES, NAMES, NAMES[:1]])
def test_every_example_has_all_endpoints(hosts, scheme, wants_login):
    found = snippets(hosts, scheme, wants_login=wants_login)

    assert all(host in one.text for one in found.values() for host in hosts)
    assert ast.parse(found["python"].text).body


@pytest.mark.parametrize("program", PROGRAMS)
def test_a_given_user_replaces_its_variable(program):
    unnamed = snippets(wants_login=True)[program]
    named = snippets(wants_login=True, user="billing")[program]

    assert "ETCD_USER" in unnamed.text
    assert "ETCD_USER" in str(unnamed.help)
    assert "ETCD_USER" not in f"{named.text} {named.help}"
    assert "billing" in named.text
    assert "ETCD_PASSWORD" in named.text


def test_libraries_with_a_password_recommend_certificates():
    assert "certificates" in str(snippets(wants_login=True)["node"].help)
    assert not str(snippets(scheme="https", wants_login=True)["node"].help)


def test_auto_sync_stays_off_if_the_members_advertise_other_addresses():
    found = snippets(advertises_them=False)

    assert "Leave AutoSyncInterval off" in found["go"].text
    assert yaml.safe_load(found["patroni"].text)["etcd3"]["use_proxies"] is True


@pytest.mark.parametrize("user", ["no", "a: b #c", "'\"\\\n\u2028é"])
def test_patronis_user_stays_text(user):
    text = snippets(wants_login=True, user=user)["patroni"].text

    assert yaml.safe_load(text)["etcd3"]["username"] == user


def test_a_key_cannot_begin_a_line():
    """It could end the code block of a README."""
    for snippet in snippets(key="a\n```\rb").values():
        assert not any(line.startswith("```") for line in snippet.text.splitlines())
