"""Every route that changes something records its success, and none leaks a secret.

The routes come from the URL configuration and the requests from the role matrix. If a
new route fails here although its action is audited, its request did not pass the form
or the schema, or was refused: give it valid values in `FIELDS` or `BODIES`, or a row in
`successes.py`.
"""

import re
from http import HTTPStatus

import pytest
from django.contrib import admin
from django.contrib.admin.utils import quote
from django.contrib.auth.models import User
from django.core import serializers
from django.core.files.uploadedfile import SimpleUploadedFile
from django.test import RequestFactory
from django.urls import URLResolver, reverse

from clusters.actions import authentication, credentials
from clusters.actions.discovery import tokens
from clusters.actions.external import examination
from clusters.live_reads import reader
from clusters.models import Restriction
from tests.samples import sample
from tests.web.audit.objects import CANARY, dump_state, rolled_back, store_objects
from tests.web.audit.successes import SUCCESSES, Success, answer_for_the_worker
from tests.web.markup import parse
from tests.web.test_old_paths import RENAMED_PAGES
from tests.web.test_role_matrix import (
    MATRIX,
    UNSAFE,
    VIEWER,
    Probe,
    RoleClient,
    is_for_programs,
    probes,
)
from tests.web.test_role_matrix import (
    ROUTES as ALL_ROUTES,
)

# The role matrix has its own test for a route that it lacks.
ROUTES = [route for route in ALL_ROUTES if route in MATRIX]
# Routes that take an unsafe method and need no entry, as regular expressions.
EXEMPT = {
    r"healthz|api/v1/\^": "they answer every method and change nothing",
    r"i18n/setlang/|theme/": "they set a cookie of the browser",
    r"api/v1/commands/.*": "it carries commands, which call the same actions",
    r".*/preview/": "dry runs",
    r".*/(check|look)/": "they only have a worker check something earlier",
}
# Later steps of a login or of a second factor's setup. They too must not change rows
# without an entry; test_logins.py and tests/web/accounts/ check those of their success.
NEED_PREPARATION = (
    r"accounts/(set-password/.*|login/code/|oidc/.*)"
    r"|accounts/second-factor/(|remove/|recovery-codes/)"
)
# Routes whose GET hands out data or a credential.
READS = r".*/(file|discovery/new/?)/?|new/?"

# Values for the fields of any form, by name.
FIELDS = {
    "confirm": "a",
    **dict.fromkeys(("password", "password1", "password2"), CANARY),
    **dict.fromkeys(("new_password1", "new_password2"), f"{CANARY}-2"),
    **dict.fromkeys(("old_password", "access_key", "secret_key"), CANARY),
    "url": f"http://user:{CANARY}@127.0.0.1:9/other/{CANARY}",
    "username": "root",
    "name": "b",
    "user": "app",
}
# Further values, by regular expression for the route.
BODIES = {
    r"accounts/login/": {"username": "root", "password": CANARY},
    r"account/tokens/new/": {"name": "b", "days": 90},
    r"clusters/.*/auth/add-user/": {
        "name": "b",
        "password": CANARY,
        "repeated": CANARY,
    },
    r"stores/new/": {"name": "b"},
    r"users/<int:user_id>/": {"name": "renamed"},
    r"api/v1/users/<str:user>/": {"role": "look"},
    r"users/.*/delete/": {"confirm": "app"},
    r"clusters/.*/(automatic-repair|hands-off)/": {"hands_off": "on"},
    r"clusters/.*/replace-after/": {"minutes": 5},
    r"clusters/.*/free-space-days/": {"days": 5},
    r"clusters/.*/server-names/": {"server_names": "etcd.example.com"},
    r"clusters/.*/snapshots/schedule/": {"hours": 2},
    r"clusters/<slug:name>/options/": {"log_level": "warn"},
    r"clusters/.*/keys/(new|edit|delete|delete-prefix)/": {
        **dict.fromkeys(("key", "prefix"), "a"),
        **dict.fromkeys(("mod_revision", "revision", "count"), 1),
        "value": CANARY,
    },
    r"snapshots/.*/pin/": {"pinned": "on"},
    r"snapshots/.*/restore/": {"way": "in_place", "confirm": "a"},
    r"api/v1/snapshots/.*/restore/": {"confirm": "a"},
    r"(destinations|places)/.*/(key|archive)-approval/": {"approved": "yes"},
    r"destinations/new/": {"name": "b", "address": "/backups/b", "encrypt": "no"},
    r"api/v1/destinations/.*/(key|archive)-approval/": {"approved": True},
    r"stores/.*/anonymous/": {"anonymous": "on"},
    r"alerts/rules/<slug:rule>/": {"enabled": "on"},
    r"api/v1/alert-rules/<str:rule>/": {"enabled": True},
    r"alerts/silences/new/": {"all": "on"},
    r"channels/.*/edit/|api/v1/channels/<str:channel>/": {"name": "renamed"},
    r"api/v1/channels/": {"name": "b", "url": FIELDS["url"]},
    r"api/v1/heartbeat/": {"url": FIELDS["url"]},
    r"add-host/|api/v1/hosts/": {"name": "b", "kind": "process", "worker": "b"},
    r"hosts/.*/edit/|api/v1/hosts/<str:name>/": {"zone": "b"},
    r"hosts/.*/accept-key/": {"host_key": "SHA256:invalid"},
    r"api/v1/discovery/stores/": {"protocol": "v3"},
    r"api/v1/clusters/.*/(up|down)grade/": {"version": "3.6"},
}
# URL parameters of the routes whose `name` is not `a`.
NAMES = {r".*/drain/": "docker", r".*hosts/.*": "spare", r".*stores/.*": "prod"}


def lookup(table, route, default):
    matching = (value for key, value in table.items() if re.fullmatch(key, route))
    return next(matching, default)


@pytest.fixture
def parameters(db, settings, tmp_path, monkeypatch):
    """Store the objects. No worker runs, so nothing waits for one."""
    settings.PANEL_HOME = tmp_path
    for module in (authentication, credentials, tokens, examination):
        monkeypatch.setattr(module, "MAX_WAIT_SECONDS", 0)
    monkeypatch.setattr(authentication, "BRIEF_WAIT_SECONDS", 0)
    monkeypatch.setattr(reader, "FIND_SECONDS", 0)
    return store_objects(tmp_path)


@pytest.fixture
def root(db):
    return User.objects.create_superuser("root", password=CANARY)


def fill_form(response):
    """Return what a user would submit with the forms of a page."""
    if "html" not in response.get("Content-Type", ""):
        return {}
    values = {}
    for form in parse(response.content.decode()).all("form", method="post"):
        for field in (each for each in form.walk() if each.has("name")):
            values.setdefault(field["name"], []).extend(read_field(field))
    typed = {
        name: FIELDS[name] for name in values.keys() & FIELDS if not any(values[name])
    }
    return {name: value[:1] for name, value in values.items()} | typed


def read_field(field):
    if field.tag == "select":
        options = field.all("option")
        chosen = [each for each in options if each.has("selected")] or options[:1]
        return [each.get("value") for each in chosen]
    if field.get("type") in {"checkbox", "radio"}:
        is_checked = field.has("checked") or field["name"] == "accept"
        return [field.get("value", "on")] if is_checked else []
    if field.tag == "button" or field.get("type") in {"submit", "file"}:
        return []
    return [field.text if field.tag == "textarea" else field.get("value")]


def send(user, method, route, probe, parameters, success=None):
    """Send a request as a user would, and return the entries and whether it wrote."""
    success = success if success and success.method in {"", method} else Success()
    values = parameters | {"name": lookup(NAMES, route, "a")}
    if route.endswith("/fetch/"):
        values["snapshot_id"] = values["remote_snapshot_id"]
    query = success.query.format(**values) or probe.query
    is_page = not is_for_programs(f"/{route}")
    with rolled_back() as result:
        values |= success.prepare(values) or {}
        client, form = RoleClient(user), {}
        if is_page and "get" in MATRIX[route] and success.shows_form:
            form = fill_form(client.send("get", route, Probe(VIEWER), values))
        body = {**form, **probe.body, **lookup(BODIES, route, {}), **success.body}
        before = dump_state()
        if success.uploads:
            response = upload(client, f"/{route}")
        else:
            response = client.send(method, route, Probe(VIEWER, body, query), values)
        result.has_written = dump_state() != before
    result.status = response.status_code
    return result


def upload(client, path):
    if is_for_programs(path):
        return client.program.post(
            f"{path}?name=b", sample(), "application/octet-stream"
        )
    return client.browser.post(path, {"file": SimpleUploadedFile("b.db", sample())})


def find_problem(result, *, needs_entry=True):
    if CANARY in serializers.serialize("json", result.entries):
        return "an entry contains a secret"
    if any(entry.outcome == "succeeded" for entry in result.entries):
        return ""
    if result.has_written:
        return "it changed rows without an entry of success"
    codes = [entry.code for entry in result.entries]
    return f"it answered {result.status} {codes}, not success" if needs_entry else ""


def changing_calls(routes):
    return [
        (method, route, probe)
        for route in routes
        for method, probe in probes(route)
        if (
            method in UNSAFE
            or (re.fullmatch(READS, route) and is_for_programs(f"/{route}"))
        )
        and not lookup(EXEMPT, route, "")
        and route not in RENAMED_PAGES  # the same views
    ]


@pytest.mark.parametrize("is_api", [False, True], ids=["pages", "rest"])
def test_every_changing_route_records_its_success(
    is_api, root, parameters, monkeypatch
):
    answer_for_the_worker(monkeypatch)
    routes = [route for route in ROUTES if is_for_programs(f"/{route}") == is_api]
    problems = {}
    for method, route, probe in changing_calls(routes):
        success = lookup(SUCCESSES, route, None)
        result = send(root, method, route, probe, parameters, success)
        needs_entry = not re.fullmatch(NEED_PREPARATION, route)
        if problem := find_problem(result, needs_entry=needs_entry):
            problems[f"{method} /{route}"] = problem
    assert not problems, "\n".join(map(str, problems.items()))


def test_every_refusal_of_a_viewer_leaves_one_entry(ann, parameters):
    Restriction.objects.create(user=ann)
    client, found = RoleClient(ann), {}
    for route in ROUTES:
        for method, probe in (call for call in probes(route) if call[1].least > VIEWER):
            with rolled_back() as result:
                client.send(method, route, probe, parameters)
            found[method, route] = [(e.user_name, e.outcome) for e in result.entries]
    assert {k: v for k, v in found.items() if v != [("ann", "denied")]} == {}


def test_every_exemption_matches_a_route():
    keys = (*EXEMPT, *SUCCESSES)
    assert [key for key in keys if not any(re.fullmatch(key, r) for r in ROUTES)] == []


def admin_pages(patterns):
    for pattern in patterns:
        if isinstance(pattern, URLResolver):
            yield from admin_pages(pattern.url_patterns)
        elif pattern.name:
            yield pattern


def admin_requests(user):
    """Yield the path and the extra fields for each form and list action of the site."""
    request = RequestFactory().get("/")
    request.user = user
    for model, site_admin in admin.site._registry.items():
        row = model._base_manager.order_by("pk").first()
        for page in admin_pages(site_admin.urls):
            if page.name.endswith("_changelist"):
                for action in site_admin.get_actions(request) if row else ():
                    chosen = {"action": action, "_selected_action": row.pk}
                    yield reverse(f"admin:{page.name}"), chosen
            elif not page.pattern.converters and not page.pattern.regex.groups:
                yield reverse(f"admin:{page.name}"), {}
            elif row and not page.name.endswith("_history"):
                yield reverse(f"admin:{page.name}", args=[quote(row.pk)]), {}
    yield reverse("admin:password_change"), {}
    yield reverse("admin:logout"), {}


def test_every_change_in_the_admin_site_leaves_an_entry(parameters, root):
    problems = {}
    for path, chosen in admin_requests(root):
        with rolled_back() as result:
            browser, before = RoleClient(root).browser, dump_state()
            page = browser.post(path, chosen) if chosen else browser.get(path)
            if page.status_code in {HTTPStatus.OK, HTTPStatus.METHOD_NOT_ALLOWED}:
                form = fill_form(page) | chosen
                page = browser.post(path, form)
            result.has_written, result.status = dump_state() != before, page.status_code
        if problem := find_problem(result, needs_entry=False):
            problems[path, chosen.get("action")] = problem
    assert not problems, "\n".join(map(str, problems.items()))
