"""The pages and commands for authentication, on a fake cluster."""

import io

import pytest

from clusters.actions.authentication import read_auth
from clusters.actions.tls.client_certificates import issue_certificate
from clusters.core.auth.permissions import build_permission
from clusters.models import Restriction
from tests.engine.conftest import ACTOR
from tests.management.conftest import _in_english, manage  # noqa: F401 (fixtures)
from tests.support.etcd.etcd_auth import ENABLING_WARNINGS
from tests.web.conftest import Visitor

BASE = "/clusters/a/"
ACCEPT = [f"--accept={code}" for code in ENABLING_WARNINGS]


@pytest.fixture
def operator(host, django_user_model):
    return Visitor(django_user_model.objects.create_user("sam"))


def saved(page):
    assert (page.status, page.redirect_url) == (302, f"{BASE}auth/"), page.text
    return read_auth(ACTOR, "a")


def test_the_form_names_the_affected_certificates(create, finish, operator):
    finish(create(tls=True))
    issue_certificate(ACTOR, "a", name="app")
    issue_certificate(ACTOR, "a", name="patroni", for_gateway=True)
    path = f"{BASE}enable-auth/"
    assert path in operator.get(f"{BASE}security/").html
    text = operator.get(path).text
    assert "no user with permissions: app." in text
    assert "a user and a password: patroni." in text
    page = operator.post(path, accept=ENABLING_WARNINGS)
    assert page.status == 422
    assert "I accept: these certificates are refused" in page.text
    assert saved(
        operator.post(path, accept=ENABLING_WARNINGS, create_users="on")
    ).enabled
    assert "Enable authentication" in operator.get(f"{BASE}activity/").text
    path = f"{BASE}disable-auth/"
    assert "Anyone with a client certificate" in operator.get(path).text
    assert not saved(operator.post(path, accept="disables_authentication")).enabled


def test_users_and_roles_are_managed_in_forms(cluster, operator):
    grant = {"access": "read", "scope": "prefix", "key": r"<b>\xff"}
    saved(operator.post(f"{BASE}auth/add-role/", grant, name="<r>"))
    user = {"name": "a/b", "password": "hunter2", "roles": "<r>"}
    page = operator.post(f"{BASE}auth/add-user/", user, repeated="hunter3")
    assert "differ" in page.notes("password")
    assert "hunter" not in page.html
    saved(operator.post(f"{BASE}auth/add-user/", user, repeated="hunter2"))
    page = operator.get(f"{BASE}auth/")
    assert r"the prefix <b>\xff" in page.root.id("etcd-roles").text
    assert "<r>" not in page.html

    role = f"{BASE}auth/role/?name=%3Cr%3E"
    form = operator.get(f"{BASE}auth/role/", name="<r>").root
    revoke = form.one("input", name="revoke")["value"]
    state = saved(operator.post(role, grant, scope="key", key="k", revoke=revoke))
    assert state.roles["<r>"] == (build_permission("k", access="read"),)
    form = operator.get(f"{BASE}auth/user/", name="a/b").root
    held = form.one("input", name="held")["value"]
    state = saved(operator.post(f"{BASE}auth/user/?name=a/b", held=held, roles="root"))
    assert state.users == {"a/b": ("root",)}
    for kind, name in (("user", "a/b"), ("role", "<r>")):
        assert name in operator.get(f"{BASE}auth/remove-{kind}/", name=name).text
        state = saved(operator.post(f"{BASE}auth/remove-{kind}/?name={name}"))
    assert not state.users
    assert not state.roles


def test_pages_show_the_last_state_without_a_worker(cluster, operator, no_worker):
    saved(operator.post(f"{BASE}auth/add-role/", name="app"))
    no_worker()
    page = operator.get(f"{BASE}auth/")
    assert "No worker responded" in page.root.id("not-current").text
    assert "app" in page.root.id("etcd-roles").text
    page = operator.post(f"{BASE}auth/add-role/", name="other")
    assert page.status == 409
    assert page.root.id("id_name")["value"] == "other"


def test_the_page_says_that_no_member_answers(cluster, operator, world):
    for name in ("etcd1", "etcd2", "etcd3"):
        world.remove(f"a-{name}")
    page = operator.get(f"{BASE}auth/")
    assert "No member of a answers." in page.root.id("not-current").text
    assert "No users yet" not in page.text


def test_a_viewer_sees_the_roles_and_no_forms(cluster, operator):
    saved(operator.post(f"{BASE}auth/add-role/", name="app"))
    Restriction.objects.create(user=operator.user)
    page = operator.get(f"{BASE}auth/")
    assert "app" in page.root.id("etcd-roles").text
    assert "auth/add-" not in page.html
    assert operator.post(f"{BASE}auth/remove-role/?name=app").status == 403


def test_commands_manage_users_and_roles(cluster, manage, monkeypatch, tmp_path):  # noqa: F811
    def run(command, *arguments, stdin=""):
        monkeypatch.setattr("sys.stdin", io.StringIO(stdin))
        done = manage(command, "a", *arguments)
        assert done.code == 0, done.err
        return done

    refused = manage("enable_auth", "a", "--accept=gateway_clients_refused")
    assert "--accept passwords_in_clear_text" in refused.err
    run("enable_auth", "--set-root-password", *ACCEPT, stdin="first\n")
    run("add_etcd_role", "app")
    run("grant_permission", "app", "read", "/app/", "--prefix")
    run("grant_permission", "app", "write", "a", "--range-end", "c")
    monkeypatch.setattr("sys.stdin", io.StringIO(""))
    assert "cannot be empty" in manage("add_etcd_user", "a", "b").err
    run("add_etcd_user", "b", "--role", "app", stdin="first\n")
    (tmp_path / "password").write_bytes(b"second one\r\n")
    file = f"--password-file={tmp_path / 'password'}"
    shown = run("change_etcd_user", "b", "--grant", "root", file).out
    assert all(part in shown for part in ("app, root", "prefix /app/", "[a, c)"))
    run("revoke_permission", "app", "/app/", "--prefix", "--accept=access_remains")
    (role, _root) = run("show_auth", "--json").json()["roles"]
    assert [p["access"] for p in role["permissions"]] == ["write"]
    assert run("list_etcd_roles", "--json").json()[0] == role
    assert "[a, c)" in run("list_etcd_roles").out
    assert run("list_etcd_users", "--json").json()[0]["roles"] == ["app", "root"]
    assert "app, root" in run("list_etcd_users").out
    run(
        "set_credentials",
        "--user=b",
        "--accept=replaces_panel_password",
        stdin="second one",
    )
    assert manage("remove_etcd_user", "a", "b").code == 3
    run("remove_etcd_user", "etcdpanel")
    run("remove_etcd_role", "app", "--accept=access_remains")
    assert "not enabled" in run("disable_auth", "--accept=disables_authentication").out
    assert list(read_auth(ACTOR, "a").users) == ["b", "root"]
