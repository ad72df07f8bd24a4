"""Every route and command either works for an external cluster or refuses it.

A route's row in tests/routes/ says which. Commands come from the command list, so a new
one must refuse external clusters unless it is added to `ALLOWED_COMMANDS`.
"""

import re
import shlex
from urllib.parse import urljoin, urlsplit

import pytest
from django.apps import apps
from django.contrib import admin
from django.core.cache import cache
from django.core.management import load_command_class
from django.urls import resolve, reverse
from django.utils import timezone

from clusters import queries
from clusters.core.errors import ConflictError
from clusters.core.external.members import ExternalMember
from clusters.core.external.refusals import (
    MAINTENANCE_NOT_ALLOWED,
    NOT_MANAGED,
)
from clusters.core.external.settings import ConnectionSettings
from clusters.core.operations.kinds import OPERATIONS, ExternalUse, select_kinds
from clusters.core.spec import HostKind
from clusters.models import (
    Cluster,
    ExternalCluster,
    Installation,
    Observation,
    Operation,
)
from tests.management.conftest import manage  # noqa: F401 (a fixture)
from tests.management.test_documentation import COMMANDS
from tests.routes import CALLS, ROWS
from tests.routes.client import RoleClient
from tests.routes.rows import Call, External
from tests.support import builders
from tests.web.markup import parse

NAME = "a"
ODD_NAMES = ("CP-1.example.com", 'x/y <b id="planted">{name}%s', "twin", "twin", "")
CODES = {
    External.NOT_MANAGED: NOT_MANAGED,
    External.MAINTENANCE: MAINTENANCE_NOT_ALLOWED,
}
MAINTENANCE_COMMANDS = re.compile(r"compact|defragment|clear_alarms|free_space|lead")
ALLOWED_COMMANDS = re.compile(
    r"(show|delete|disconnect|connect|snapshot|create|restore|take_over|drill)_cluster"
    r"|accept_cluster_(id|size)|allow_(maintenance|key_writes)|schedule_snapshots"
    r"|status|(analyze|(un)?protect)_cluster|set_maintenance_window|list_.*(?<!certificates)"
    r"|.*(connection|checkup|check_up|re(store|pair)_commands|client_access)"
    r"|(export|import|copy)_keys"  # tests/engine/keyspace/test_key_transfer.py
)


@pytest.fixture
def cluster(db):
    """A healthy cluster; only its first two members are reachable from here."""
    urls = ("https://127.0.0.1:1", "https://127.0.0.1:2")
    members = [
        ExternalMember(id=f"a{n}", name=name, endpoint=urls[n] if n < len(urls) else "")
        for n, name in enumerate(ODD_NAMES)
    ]
    row = Cluster.objects.create(
        name=NAME, size=5, version="3.4.23", host_kind=HostKind.EXTERNAL, etcd_id="c1"
    )
    external = ExternalCluster(
        cluster=row, listed_members=[member.as_json() for member in members]
    )
    external.set_settings(
        ConnectionSettings(endpoints=urls, user="root", password="planted-password")
    )
    external.save()
    now = timezone.now()
    serving = {"status": "started", "serves": True, "since": now.isoformat()}
    facts = {
        "serving": 2,
        "unchecked": 3,
        "space": {"size": 9000, "in_use": 1000, "quota": 10000},
        "members": {"a0": serving | {"is_leader": True}, "a1": serving},
    }
    Observation.objects.create(
        cluster=row, status="healthy", facts=facts, since=now, seen_at=now
    )
    builders.snapshot_row(NAME)
    return row


@pytest.fixture
def root(django_user_model):
    return RoleClient(django_user_model.objects.create_superuser("root"))


def allow_maintenance():
    ExternalCluster.objects.update(allows_maintenance=True)


def keep_observation_fresh():
    Observation.objects.update(seen_at=timezone.now())


def stored_rows():
    models = apps.get_app_config("clusters").get_models()
    return {
        model: list(model._base_manager.values())
        for model in models
        # A token records its last use, and the audit log each refusal.
        if model.__name__ not in {"ApiToken", "AuditEntry"}
    }


def expected_code(name):
    return MAINTENANCE_NOT_ALLOWED if MAINTENANCE_COMMANDS.search(name) else NOT_MANAGED


def cluster_commands():
    """Yield each command that takes a cluster, with the arguments of an example."""
    for name in COMMANDS:
        command = load_command_class("clusters", name)
        first = command.create_parser("manage.py", name)._get_positional_actions()[:1]
        if [action.help for action in first] == ["name of the cluster"]:
            yield name, shlex.split(re.split("[<>|]", command.examples[0])[0])[1:]


def test_a_space_fix_is_refused_with_the_command_that_applies(cluster):
    with pytest.raises(ConflictError) as refused:
        queries.member_change(NAME, queries.ChangeRequest(kind="fix_space"))
    assert "free-space" in str(refused.value.advice)


def test_only_these_operations_apply_to_external_clusters():
    assert set(select_kinds(lambda rules: rules.on_external != ExternalUse.NEVER)) == {
        *("connect", "disconnect", "delete", "snapshot", "prove", "restore_keys"),
        *("compact", "defragment", "clear_alarms", "free_space", "lead", "rewind"),
        "import_keys",
    }


def test_routes_work_or_refuse_before_they_read_the_request(cluster, root):
    Installation.get_id()  # The first request to a cluster would create it.
    before, wrong = stored_rows(), []
    for call in CALLS:
        code = CODES.get(call.external)
        if not code and (call.external, call.method) != (External.WORKS, "get"):
            continue
        cache.clear()  # the rate limit
        response = root.send(Call(call.route, call.method, body={"no_such_field": 1}))
        is_right = response.status_code in ({409} if code else {200, 302, 404})
        if is_right and code:
            problem = response.json() if call.is_for_programs else response.context
            is_right = problem["code"] == code
        if not is_right:
            wrong.append((str(call), response.status_code))
    assert not wrong
    assert stored_rows() == before


def test_commands_are_refused_even_as_dry_runs(cluster, manage):  # noqa: F811
    before, codes = stored_rows(), {}
    for name, arguments in cluster_commands():
        if not ALLOWED_COMMANDS.fullmatch(name):
            done = manage(name, NAME, *arguments, "--json")
            codes[name] = (done.code, done.json()["code"])
    assert {"resize_cluster", "enable_auth", "compact_cluster"} <= codes.keys()
    # A request for many clusters reports each refusal as a validation error.
    assert codes.pop("upgrade_clusters") == (2, NOT_MANAGED)
    assert codes == {name: (3, expected_code(name)) for name in codes}
    assert stored_rows() == before


def test_old_operations_cannot_be_retried(cluster, root):
    for kind in select_kinds(lambda rules: rules.on_external != ExternalUse.ALWAYS):
        old = builders.end(Operation.open_for(cluster, kind, {}), "failed")
        cache.clear()
        refused = root.program.post(f"/api/v1/operations/{old.pk}/retry/")
        code = {
            ExternalUse.MAINTENANCE: MAINTENANCE_NOT_ALLOWED,
            ExternalUse.KEY_WRITES: "key_writes_not_allowed",
        }.get(OPERATIONS[kind].on_external, NOT_MANAGED)
        assert (refused.status_code, refused.json()["code"]) == (409, code), kind


@pytest.mark.parametrize("is_allowed", [False, True])
def test_pages_offer_only_what_works(cluster, root, is_allowed):
    if is_allowed:
        allow_maintenance()
    base = f"/clusters/{NAME}/"
    waiting, seen, forms = ["/", "/snapshots/"], set(), set()
    while waiting:
        path = waiting.pop()
        if path in seen:
            continue
        seen.add(path)
        keep_observation_fresh()
        response = root.browser.get(path, follow=True)
        assert response.status_code == 200, path
        html = response.content.decode()
        assert 'id="planted"' not in html
        assert "planted-password" not in html
        page = parse(html)
        links = (urlsplit(urljoin(path, a.get("href"))).path for a in page.all("a"))
        waiting += [
            link
            for link in links
            if link.startswith((base, "/snapshots/")) and "/file/" not in link
        ]
        forms |= {form.get("action") for form in page.all("form")}
    ends = {form.removeprefix(base) for form in forms if form.startswith(base)}
    ends -= {"keys/", "keys/watch/", "keys/space/", "keys/leases/"}  # only filters
    ends -= {"keys/writes/"}  # the permission itself
    for end in ends:
        row = ROWS[resolve(urlsplit(base + end).path).route]
        assert {call.external for call in row} <= {
            External.WORKS,
            External.MAINTENANCE,
        }, end
    offered = {f"{base}defragment/", f"{base}members/a1/move-leader/"}
    assert offered & seen == (offered if is_allowed else set())


def test_permission_is_changed_in_every_interface_and_recorded(
    cluster,
    root,
    manage,  # noqa: F811
):
    url = f"/api/v1/clusters/{NAME}/maintenance/"
    root.browser.post(f"/clusters/{NAME}/maintenance/", {"allowed": "on"})
    assert root.program.get(url).json()["allowed"] is True
    assert manage("allow_maintenance", NAME, "--withdraw").code == 0
    for body in ({}, {"allowed": "yes"}):
        assert root.program.put(url, body, "application/json").status_code == 400
    for _ in range(2):
        found = root.program.put(url, {"allowed": True}, "application/json").json()
    assert [(change["allowed"], change["via"]) for change in found["changes"]] == [
        (True, "rest"),
        (False, "command"),
        (True, "form"),
    ]
    activity = root.browser.get(f"/clusters/{NAME}/activity/").content.decode()
    assert "Made the cluster read-only" in activity
    assert not Operation.objects.exists()


def test_admin_site_shows_the_cluster_and_cannot_edit_it(cluster, root):
    for model in admin.site._registry:
        meta = model._meta
        url = reverse(f"admin:{meta.app_label}_{meta.model_name}_changelist")
        assert root.browser.get(url).status_code == 200, url
    url = reverse("admin:clusters_cluster_change", args=[cluster.pk])
    html = root.browser.get(url).content.decode()
    assert "https://127.0.0.1:2" in html
    assert "planted-password" not in html
    before = stored_rows()
    assert root.browser.post(url, {"free_space_days": 1}).status_code == 403
    selected = {"action": "take_hands_off", "_selected_action": cluster.pk}
    url = reverse("admin:clusters_cluster_changelist")
    assert b"external cluster" in root.browser.post(url, selected, follow=True).content
    assert stored_rows() == before
