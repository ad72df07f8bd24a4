"""Every route that changes something records its success, and none leaks a secret.

If a new route fails here although its action is audited, the request of its row in
tests/routes/ did not pass the form or the schema, or was refused: give it a valid body,
or a preparation.
"""

from copy import copy
from dataclasses import replace
from http import HTTPStatus

import pytest
from django.contrib import admin
from django.contrib.admin.utils import quote
from django.contrib.auth.models import User
from django.core import serializers
from django.db import transaction
from django.test import RequestFactory
from django.urls import URLResolver, reverse

from clusters.models import Restriction
from tests.routes import CALLS, OLD_PATHS, ROWS, given
from tests.routes.client import RoleClient
from tests.routes.rows import CANARY, LATER_STEP, VIEWER, WEBHOOK, Call
from tests.web.audit.objects import dump_state, rolled_back, store_objects
from tests.web.markup import parse

# The old path of a page has the same view as its current one.
AUDITED = [
    call
    for call in CALLS
    if call.audit and (call.is_for_programs or call.route not in OLD_PATHS)
]
# Values for the fields of any form, by name.
FIELDS = {
    "confirm": "a",
    **dict.fromkeys(("password", "password1", "password2"), CANARY),
    **dict.fromkeys(("new_password1", "new_password2"), f"{CANARY}-2"),
    **dict.fromkeys(("old_password", "access_key", "secret_key"), CANARY),
    "url": WEBHOOK,
    "username": "root",
    "name": "b",
    "user": "app",
}


@pytest.fixture
def parameters(db, settings, tmp_path, monkeypatch):
    """Store the objects. No worker runs, so nothing waits for one."""
    settings.PANEL_HOME = tmp_path
    given.wait_for_no_worker(monkeypatch)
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


def send(client, call, parameters, first=lambda: None):
    """Send a request as a user would, and return the entries and whether it wrote.

    `first` runs between the call's preparation and the request.
    """
    with transaction.atomic():
        values, body = parameters | (call.prepare(parameters) or {}), call.body
        first()
        has_form = any(each.method == "get" for each in ROWS[call.route])
        with rolled_back() as result:
            if has_form and call.fills_form and not call.is_for_programs:
                page = client.send(Call(call.route, "get", name=call.name), values)
                body = fill_form(page) | body
            before = dump_state()
            result.status = client.send(replace(call, body=body), values).status_code
            result.has_written = dump_state() != before
        transaction.set_rollback(True)
    return result


def find_problem(result, expected=None):
    """Return what is wrong with the entries; one must have the `expected` action."""
    if CANARY in serializers.serialize("json", result.entries):
        return "an entry contains a secret"
    done = [
        entry.action
        for entry in result.entries
        if entry.outcome
        == ("started" if entry.action == "channel.test" else "succeeded")
    ]
    if result.has_written and not done:
        return "it changed rows without an entry of success"
    if expected and expected not in done:
        found = [(entry.action, entry.outcome, entry.code) for entry in result.entries]
        return f"it answered {result.status} with {found}, not a successful {expected}"
    return ""


@pytest.mark.parametrize("is_api", [False, True], ids=["pages", "rest"])
def test_every_changing_route_records_its_success(
    is_api, root, parameters, monkeypatch
):
    given.answer_for_the_worker(monkeypatch)
    client, problems = RoleClient(root), {}
    for call in (call for call in AUDITED if call.is_for_programs == is_api):
        expected = None if call.audit == LATER_STEP else call.audit
        if problem := find_problem(send(client, call, parameters), expected):
            problems[str(call)] = problem
    assert not problems, "\n".join(map(str, problems.items()))


def test_every_refusal_of_a_viewer_leaves_one_entry_and_changes_nothing(
    ann, parameters
):
    Restriction.objects.create(user=ann)
    client, found = RoleClient(ann), {}
    before = dump_state(ignored=())
    for call in (call for call in CALLS if call.role > VIEWER):
        with rolled_back() as result:
            client.send(call, parameters)
            assert dump_state(ignored=()) == before, str(call)
        found[str(call)] = [(e.user_name, e.outcome) for e in result.entries]
    assert {k: v for k, v in found.items() if v != [("ann", "denied")]} == {}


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
    problems, browser = {}, RoleClient(root).browser
    cookies = browser.cookies
    for path, chosen in admin_requests(root):
        with rolled_back() as result:
            browser.cookies, before = copy(cookies), dump_state()
            page = browser.post(path, chosen) if chosen else browser.get(path)
            if page.status_code in {HTTPStatus.OK, HTTPStatus.METHOD_NOT_ALLOWED}:
                form = fill_form(page) | chosen
                page = browser.post(path, form)
            result.has_written, result.status = dump_state() != before, page.status_code
        if problem := find_problem(result):
            problems[path, chosen.get("action")] = problem
    assert not problems, "\n".join(map(str, problems.items()))
