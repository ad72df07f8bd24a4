"""Authentication, users and roles through a real panel, with etcdctl as the client."""

import json
from functools import partial

import pytest

from tests.scenarios.panels import is_healthy, ports
from tests.scenarios.tls.test_rolling import FINISH, run_stage
from tests.support import dependencies
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.support.etcd.etcd_auth import add_user, disable_auth, enable_auth
from tests.support.tls.tls_clients import etcdctl, issue
from tests.up.panels import until

VERSIONS = {"3.4": "3.4.23", "3.5": "3.5.36", "3.6": "3.6.17", "3.7": "3.7.4"}
ROOT_LOGIN = "--user=root:secret of root"
each_line = pytest.mark.parametrize("line", VERSIONS)


def create(panel, name, line, size, **fields):
    """Create a cluster of processes and return its client URLs."""
    dependencies.etcd_dir(line)
    wanted = {"size": size, "version": VERSIONS[line], **ports(size), **fields}
    panel.succeeded(panel.create(name, "local", **wanted))
    return [member["client_urls"][0] for member in panel.started(name)]


def warnings_of(panel, method, path, body=None):
    status, answer = panel.ask(method, path, body)
    assert status == 400, answer
    return {found["code"]: found["message"] for found in answer["errors"]["accept"]}


def enabling_warnings(panel, name):
    """Return the warnings that follow the one about the gateway, which comes first."""
    path = f"/clusters/{name}/enable-auth/"
    first, *_ = warnings_of(panel, "POST", path, {})
    assert first == "gateway_clients_refused"
    return warnings_of(panel, "POST", path, {"accept": [first]})


def refusal(panel, method, path, body=None):
    status, answer = panel.ask(method, path, body)
    return status, answer["code"]


def is_denied(done):
    return done.returncode != 0 and "permission denied" in done.stderr


def succeeds(done):
    assert done.returncode == 0, done.stderr
    return done.stdout


def await_note(panel, name, words):
    def has_note():
        return words in json.dumps(panel.get(f"/clusters/{name}/"))

    until(has_note, explain=lambda: panel.get(f"/clusters/{name}/"))


def take_snapshot(panel, name):
    status, answer = panel.ask("POST", f"/clusters/{name}/snapshots/", {})
    assert status == 202, answer
    panel.succeeded(answer["operation"])
    return panel.get(f"/clusters/{name}/snapshots/")["results"][0]["id"]


@each_line
def test_certificate_holders_keep_writing_while_it_is_enabled(embedded, name, line):
    urls, base = create(embedded, name, line, 3, tls=True), f"/clusters/{name}"
    app, other = issue(embedded, name, "app"), issue(embedded, name, "other")
    gateway = issue(embedded, name, "patroni", for_gateway=True)
    add_user(embedded, name, "app", prefix="key-")
    found = enabling_warnings(embedded, name)
    assert found.pop("certificates_refused").endswith(": other.")
    assert set(found) == {"gateway_needs_password", "go_clients_must_restart"}
    assert embedded.get(f"{base}/auth/")["enabled"] is False

    with ContinuousWriter(urls, app.trust).going_on() as writer:
        until(lambda: writer.kept)
        assert enable_auth(embedded, name)["certificates_without_access"] == []
        before = len(writer.kept)
        until(lambda: len(writer.kept) > before + 3)
    assert "etcdserver" not in writer.last_error
    assert is_denied(etcdctl(line, urls, app, "put", "elsewhere", "1"))
    stored = succeeds(etcdctl(line, urls, other, "get", "key-", "--prefix"))
    assert set(writer.kept) <= set(stored.split())
    assert etcdctl(line, urls, gateway, "get", "key-1").returncode != 0
    for user in ("root", "other"):  # neither has the empty password
        login = (f"--user={user}:",)
        assert etcdctl(line, urls, gateway, *login, "get", "key-1").returncode != 0
    add_user(embedded, name, "patroni", "first", prefix="/service/")
    succeeds(etcdctl(line, urls, gateway, "--user=patroni:first", "get", "/service/a"))
    await_note(embedded, name, "The panel uses its own certificate.")
    assert embedded.get(f"{base}/credentials/")["user"] == ""

    users = f"{base}/auth/users"
    assert refusal(embedded, "PATCH", f"{users}/app/", {"password": "x"}) == (
        400,
        "certificate_only",
    )
    assert "certificates_refused" in warnings_of(embedded, "DELETE", f"{users}/other/")
    snapshot = take_snapshot(embedded, name)
    path = f"{users}/other/?accept=certificates_refused"
    assert embedded.ask("DELETE", path)[0] == 204
    assert is_denied(etcdctl(line, urls, other, "get", "key-1"))
    check_restore_warnings(embedded, name, snapshot)
    assert disable_auth(embedded, name)["enabled"] is False
    succeeds(etcdctl(line, urls, other, "get", "key-1"))


@each_line
def test_without_tls_the_panel_keeps_its_own_access(embedded, name, line):
    urls, base = create(embedded, name, line, 1), f"/clusters/{name}"
    run, users = partial(etcdctl, line, urls, None), f"{base}/auth/users"
    assert set(enabling_warnings(embedded, name)) == {
        "anonymous_clients_refused",
        "passwords_in_clear_text",
        "no_root_password",
    }
    enable_auth(embedded, name, root_password="secret of root")
    assert "user name is empty" in run("put", "a", "1").stderr
    assert embedded.get(f"{base}/credentials/")["user"] == "etcdpanel"
    for method, path, body in (
        ("DELETE", f"{users}/etcdpanel/", None),
        ("PATCH", f"{users}/etcdpanel/", {"password": "x"}),
        ("PATCH", f"{users}/root/", {"revoke": ["root"]}),
        ("DELETE", f"{base}/credentials/", None),
    ):
        assert refusal(embedded, method, path, body) == (409, "needed_by_panel")

    add_user(embedded, name, "team/app", "first", prefix="/app/")
    assert embedded.ask("PATCH", f"{users}/team/app/", {"password": "密码"})[0] == 200
    assert run("--user=team/app:first", "put", "/app/a", "1").returncode != 0
    succeeds(run("--user=team/app:密码", "put", "/app/a", "1"))
    check_permissions(embedded, f"{base}/auth/roles/team/app/", run)

    snapshot = take_snapshot(embedded, name)
    disable_auth(embedded, name)
    succeeds(run("user", "delete", "team/app"))
    assert "team/app" not in [
        user["name"] for user in enable_auth(embedded, name)["users"]
    ]
    body = {"in_place": True, "confirm": name}
    status, answer = embedded.ask("POST", f"/snapshots/{snapshot}/restore/", body)
    assert status == 202, answer
    embedded.succeeded(answer["operation"])
    # The user that returns has no permissions, so there is no `users_return`.
    assert [warning["code"] for warning in answer["warnings"]] == ["restart_clients"]
    assert embedded.get(f"{users}/team/app/")["roles"] == ["team/app"]
    assert embedded.ask("DELETE", f"{users}/team/app/")[0] == 204
    assert succeeds(run(ROOT_LOGIN, "user", "list")).split() == ["etcdpanel", "root"]


@pytest.mark.parametrize("line", ["3.5", "3.6", "3.7"])
def test_the_panel_keeps_access_while_tls_is_enabled_later(embedded, name, line):
    create(embedded, name, line, 3)
    base = f"/clusters/{name}"
    run_stage(embedded, name, "enable-tls")
    enable_auth(embedded, name)
    embedded.await_check(name, is_healthy)
    run_stage(embedded, name, "enable-tls", {"undo": True})
    add_user(embedded, name, "app")
    run_stage(embedded, name, "enable-tls")
    app = issue(embedded, name, "app")
    run_stage(embedded, name, "enable-tls", FINISH)
    assert embedded.ask("DELETE", f"{base}/credentials/")[0] == 204
    assert embedded.ask("DELETE", f"{base}/auth/users/etcdpanel/")[0] == 204
    take_snapshot(embedded, name)
    urls = [member["client_urls"][0] for member in embedded.started(name)]
    succeeds(etcdctl(line, urls, app, "put", "a", "1"))
    assert is_denied(etcdctl(line, urls, app, "user", "list"))


def test_a_snapshot_without_a_known_password_is_administered_with_tls(embedded, name):
    create(embedded, name, "3.6", 1)
    enable_auth(embedded, name)
    path = f"/snapshots/{take_snapshot(embedded, name)}/restore/"
    embedded.succeeded(embedded.delete(name))
    body = {"name": name, "accept": ["size_one"], **ports(1)}
    _, preview = embedded.ask("POST", f"{path}?dry_run=true", body)
    assert "restore it with TLS" in preview["tls_note"]

    status, answer = embedded.ask("POST", path, body | {"tls": True})
    assert status == 202, answer
    embedded.succeeded(answer["operation"])

    add_user(embedded, name, "app")
    app, (member,) = issue(embedded, name, "app"), embedded.started(name)
    succeeds(etcdctl("3.6", member["client_urls"], app, "put", "a", "1"))
    assert is_denied(etcdctl("3.6", member["client_urls"], app, "user", "list"))


def check_restore_warnings(panel, name, snapshot):
    """The dry run lists the users that differ from the snapshot's, and no others."""
    issue(panel, name, "new")
    add_user(panel, name, "new", prefix="new-")
    path = f"/clusters/{name}/auth/users/patroni/"
    assert panel.ask("PATCH", path, {"password": "second"})[0] == 200
    path = f"/snapshots/{snapshot}/restore/?dry_run=true"
    _, plan = panel.ask("POST", path, {"in_place": True, "confirm": name})
    assert [warning["code"] for warning in plan["warnings"]] == ["restart_clients"]
    (refused,) = plan["errors"].values()
    listed = {w["code"]: w["message"].rpartition(": ")[2] for w in refused}
    assert listed == {
        "certificates_refused": "new.",
        "users_lose_access": "patroni.",
        "users_return": "other, patroni.",
    }
    body = {"in_place": True, "confirm": name, "accept": list(listed)}
    assert panel.ask("POST", path, body)[1]["errors"] == {}


def check_permissions(panel, role, run):
    """Permissions from etcdctl are shown exactly, and can be narrowed and revoked."""
    grant = (ROOT_LOGIN, "role", "grant-permission", "team/app")
    succeeds(run(*grant, "readwrite", "/app/", "/b"))
    succeeds(run(*grant, "write", "\udcff\\\n"))
    succeeds(run(*grant, "read", "z", "--from-key"))
    shown = panel.get(role)["permissions"]
    assert {(p["scope"], p["key"], p["range_end"], p["access"]) for p in shown} == {
        ("prefix", "/app/", "/app0", "readwrite"),
        ("range", "/app/", "/b", "readwrite"),
        ("key", r"\xff\\\x0a", "", "write"),
        ("from_key", "z", r"\x00", "read"),
    }
    ranges = [{"key": p["key"], "range_end": p["range_end"]} for p in shown]
    narrowed = [keys | {"access": "read"} for keys in ranges]
    assert panel.ask("PATCH", role, {"grant": narrowed})[0] == 200
    assert [p["access"] for p in panel.get(role)["permissions"]] == ["read"] * 4
    assert is_denied(run("--user=team/app:密码", "put", "/app/a", "2"))
    assert panel.ask("PATCH", role, {"revoke": ranges})[0] == 200
    assert panel.get(role)["permissions"] == []


@each_line
def test_a_later_password_works_and_a_folder_is_told_from_a_key(embedded, name, line):
    urls, base = create(embedded, name, line, 1, tls=True), f"/clusters/{name}/auth"
    gateway = issue(embedded, name, "db", for_gateway=True)
    add_user(embedded, name, "db", prefix="/db/")
    assert embedded.ask("PATCH", f"{base}/users/db/", {"password": "later"})[0] == 200
    enable_auth(embedded, name)

    for key in ("/db/folder/a", "/db/key", "/db/key/a"):
        succeeds(etcdctl(line, urls, gateway, "--user=db:later", "put", key, "1"))

    role = {"name": "reader", "permissions": [{"key": "/db/folder"}]}
    found = warnings_of(embedded, "POST", f"{base}/roles/", role)
    assert "the prefix /db/folder/." in found["folder_without_prefix"]
    role["permissions"] = [{"key": "/db/key"}, {"key": "/db/new"}]
    assert embedded.ask("POST", f"{base}/roles/", role)[0] == 201
