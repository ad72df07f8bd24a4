"""New credentials work, and leave the access as it is; on a fake cluster."""

import pytest

from clusters.actions.authentication import read_auth
from clusters.core.auth.permissions import build_permission
from tests.api.conftest import api, token, user  # noqa: F401 (fixtures)
from tests.engine.auth.test_application_interfaces import (  # noqa: F401 (fixtures)
    BASE,
    PASSWORD,
    boxes,
    command,
    operator,
)
from tests.engine.auth.test_applications import AGAIN, add, logs_in, refusal
from tests.engine.auth.test_changes import change, enable
from tests.engine.conftest import ACTOR
from tests.management.conftest import _in_english, manage  # noqa: F401 (fixtures)

READ = build_permission("/gw/", access="read", prefix=True)
OTHER = build_permission("/other/", prefix=True)


@pytest.fixture
def narrowed(cluster):
    """Return the state in which the application `edge` may only read /gw/."""
    enable()
    add("edge", "/gw/")
    return change("change_role", "edge", grant=(READ,))


def test_a_password_for_a_certificate_user_works_once_authentication_is_on(form):
    form(tls=True)
    for role, permission in (("db", READ), ("more", OTHER)):
        change("add_role", role, grant=(permission,))
    before = change("add_user", "db", no_password=True, grant_roles=("db", "more"))

    assert change("change_user", "db", password="later") == before

    enable()
    assert logs_in("db", "later")


@pytest.mark.parametrize("prefix", [None, "/gw/"])
@pytest.mark.parametrize(
    "fields", [{"grant": (READ,)}, {"grant": (OTHER,)}], ids=["read", "two prefixes"]
)
def test_adding_it_again_keeps_its_roles(cluster, prefix, fields):
    enable()
    old = add("edge", "/gw/")
    change("change_role", "edge", **fields)
    change("add_role", "more", grant=(build_permission("/key"),))
    before = change("change_user", "edge", grant_roles=("more",))

    assert refusal("edge", prefix) == "application_exists"
    new = add("edge", prefix, accept=AGAIN)

    assert read_auth(ACTOR, "a") == before
    assert logs_in("edge", new.password)
    assert not logs_in("edge", old.password)


def test_a_role_that_was_emptied_stays_empty(narrowed):
    before = change("change_role", "edge", revoke=(READ,))

    added = add("edge", accept=AGAIN)

    assert read_auth(ACTOR, "a") == before
    assert str(added.application.access) == "The etcd user edge has no permissions."
    assert refusal("edge", "/gw/", accept=AGAIN) == "role_exists"


def test_the_page_gives_new_credentials_and_says_so(narrowed, operator):  # noqa: F811
    link = f"{BASE}auth/application/?name=edge"
    assert link in operator.get(f"{BASE}auth/").html
    page = operator.get(link)
    assert "has read on the prefix /gw/" in page.text
    path = page.root.id("application-credentials").one("a")["href"]
    form = operator.get(path)

    done = operator.post(path, name="edge", accept=boxes(form))

    assert form.root.one("h1").text == "Get new credentials for edge"
    assert "has new credentials, and the same access" in done.text
    assert "write the first key" not in done.text
    assert logs_in("edge", PASSWORD.search(done.text)[1])
    assert read_auth(ACTOR, "a") == narrowed

    removed = change("remove_user", "edge")
    stale = operator.post(path, name="edge", accept=boxes(form))
    assert "no longer exists" in stale.text
    assert read_auth(ACTOR, "a") == removed


def test_the_command_and_rest_state_the_access_that_it_keeps(narrowed, command, api):  # noqa: F811
    printed = command("edge", "--accept=application_exists").out
    answer = api.post(f"{BASE}applications/", {"name": "edge", "accept": AGAIN}).json()

    for text in (printed, answer["access"]):
        assert "The etcd user edge has read on the prefix /gw/." in text
    assert "first key" not in printed
    assert (answer["prefix"], read_auth(ACTOR, "a")) == ("/gw/", narrowed)


def test_every_interface_refuses_a_misleading_permission_until_accepted(
    cluster,
    operator,  # noqa: F811
    api,  # noqa: F811
    manage,  # noqa: F811
):
    form = {"name": "a", "key": "/app/ ", "scope": "prefix", "access": "read"}
    page = operator.post(f"{BASE}auth/add-role/", **form)
    body = {"name": "b", "permissions": [{"key": "/app/*"}]}
    assert "You probably mean the prefix /app/." in page.text
    assert api.post(f"{BASE}auth/roles/", body).status_code == 400
    assert not read_auth(ACTOR, "a").roles

    operator.post(f"{BASE}auth/add-role/", **form, accept=boxes(page))
    api.post(f"{BASE}auth/roles/", body | {"accept": ["literal_asterisk"]})
    grant = ("grant_permission", "a", "b", "read", "/web/")
    assert "--accept folder_without_prefix" in manage(*grant).err
    assert manage(*grant, "--accept=folder_without_prefix").code == 0
    roles = read_auth(ACTOR, "a").roles
    assert {name: len(held) for name, held in roles.items()} == {"a": 1, "b": 2}
