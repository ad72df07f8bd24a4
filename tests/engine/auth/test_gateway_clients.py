"""Enabling authentication always warns about HTTP clients; Connect follows it."""

import pytest

from clusters.actions.authentication import read_auth
from clusters.core.observed import HostFacts
from clusters.loopback import get_loopback_id
from clusters.models import Host, Observation
from tests.engine.conftest import ACTOR
from tests.management.conftest import _in_english, manage  # noqa: F401 (fixtures)
from tests.support.commands.printed_commands import load_printed
from tests.support.etcd.etcd_auth import ENABLING_WARNINGS
from tests.web.conftest import Visitor

CODE = "gateway_clients_refused"
OTHERS = [code for code in ENABLING_WARNINGS if code != CODE]
ACCEPT = [f"--accept={code}" for code in ENABLING_WARNINGS]
ENABLE = "/clusters/a/enable-auth/"


@pytest.fixture
def operator(host, django_user_model):
    return Visitor(django_user_model.objects.create_user("sam"))


@pytest.mark.parametrize("tls", [True, False])
def test_the_page_gives_the_steps_and_asks(create, finish, operator, tls):
    finish(create(tls=tls))
    page = operator.get(ENABLE)
    assert "such as curl, Patroni and APISIX, are refused" in page.text
    steps = page.root.id("gateway-steps").text
    assert "etcdpanel etcd-user add a patroni" in steps
    assert ("--for-gateway" in steps, "patronictl pause" in steps) == (tls, tls)

    assert operator.post(ENABLE, accept=OTHERS).status == 422
    assert not read_auth(ACTOR, "a").enabled
    assert operator.post(ENABLE, accept=[*OTHERS, CODE]).status == 302


def test_the_command_refuses_until_accepted(create, finish, manage):  # noqa: F811
    finish(create(tls=True))

    done = manage("enable_auth", "a")

    assert (done.code, read_auth(ACTOR, "a").enabled) == (2, False)
    assert f"--accept {CODE}" in done.err
    assert "etcdpanel certificate issue a NAME --for-gateway" in done.err


def first_example(operator):
    facts = HostFacts(usable=True, loopback_id=get_loopback_id())
    Observation.keep("usable", facts.as_json(), host=Host.objects.get())
    page = operator.get("/clusters/a/connect/")
    return page.root.id("example-machine-panel").text.split(" && ")


def test_connect_first_adds_a_user_if_none_may_write(create, finish, operator, manage):  # noqa: F811
    finish(create(tls=True))
    manage("enable_auth", "a", *ACCEPT)
    assert manage("remove_etcd_user", "a", "panel").code == 0
    manage("add_etcd_role", "a", "app")
    manage("grant_permission", "a", "app", "readwrite", "/app/", "--prefix")
    manage("add_etcd_user", "a", "app", "--no-password", "--role=app")

    _check, _, rest = " && ".join(first_example(operator)).partition(" || { ")
    *first, put, get = rest.replace(" }", "").split(" && ")
    assert len(first) == 3
    for line in first:
        assert manage(*load_printed(line)).code == 0

    assert put == "etcdpanel etcdctl --as=hello a put hello world"
    assert first_example(operator) == [put, get]
    manage("grant_permission", "a", "app", "readwrite", "h", "--prefix")
    assert first_example(operator)[1] == "etcdpanel etcdctl --as=app a get hello"


def test_connect_logs_in_without_tls(cluster, operator, manage):  # noqa: F811
    manage("enable_auth", "a", *ACCEPT)

    assert first_example(operator)[1] == "etcdpanel etcdctl a --user=root get hello"
