"""An edit form saves only what its user changed, or reports the conflict."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial
from urllib.parse import urljoin

import pytest
from django.contrib import admin
from django.contrib.auth.models import Group, Permission, User
from django.http import QueryDict
from django.test import RequestFactory

from clusters.actions.health import automation
from clusters.core.external.settings import ConnectionSettings
from clusters.core.spec import HostKind
from clusters.form_edits import SHOWN, Edit, EditForm, StoredLines, encode_shown
from clusters.models import (
    AutoDefragmentation,
    Cluster,
    Destination,
    ExternalCluster,
    Host,
    MaintenanceWindow,
    Operation,
    SnapshotSchedule,
    Store,
)
from clusters.models.roles import role_of
from tests.support import builders
from tests.support.alerts.stored_channels import TOKEN, store_channel
from tests.web import discovery_builders
from tests.web.conftest import Page, Visitor
from tests.web.pages.worker import answer_as_worker

DEMO = "/clusters/demo/"
ON, OFF = ["on"], []
A, B, C = (f"http://127.0.0.1:{port}" for port in (1, 2, 3))


@pytest.fixture
def root(db):
    return Visitor(User.objects.create_superuser("root"))


@pytest.fixture
def demo(docker):
    return builders.record_observations(builders.cluster_row("demo", version="3.6.17"))


@pytest.fixture
def rows(demo, ann, monkeypatch):
    """Store one of everything, and return the IDs that paths need."""
    answer_as_worker(monkeypatch)
    monkeypatch.setattr(automation, "validate_server_names", lambda _, n: list(n))
    monkeypatch.setattr(automation, "request_delivery", lambda _: None)
    Cluster.objects.update(server_names=["a.example.org", "b.example.org"])
    SnapshotSchedule.objects.create(cluster=demo, hours=1)
    AutoDefragmentation.objects.create(cluster=demo, accepts_unknown_disk=True)
    times = {"days": ["sat", "sun"], "start": "01:00", "end": "05:00"}
    MaintenanceWindow.objects.create(is_default=True, **times)
    MaintenanceWindow.objects.create(cluster=demo, **times)
    prod = Cluster.objects.create(
        name="prod", size=0, host_kind=HostKind.EXTERNAL, etcd_id="c9"
    )
    external = ExternalCluster(cluster=prod)
    external.set_settings(ConnectionSettings(endpoints=(A, B)))
    external.save()
    group = Group.objects.create(pk=1, name="first")
    Group.objects.create(pk=2, name="second")
    ann.groups.add(group)
    group.permissions.add(Permission.objects.get(codename="view_host"))
    return {
        "ann": ann.pk,
        "demo": demo.pk,
        "host": builders.host_row("m1", address="ssh://root@m1.example.org").pk,
        "channel": store_channel().pk,
        "store": discovery_builders.external(member_url=A).pk,
    }


def read_form(page, name):
    """Return the form with the input `name`, and all that a browser would send."""
    (form,) = (f for f in page.root.all("form", method="post") if f.all(name=name))
    sent = Page.answers_of(form)
    for area in form.all("textarea"):
        sent[area["name"]] = ["".join(area.children).strip().replace("\n", "\r\n")]
    for select in form.all("select", multiple=""):
        chosen = (each for each in select.all("option") if each.has("selected"))
        sent[select["name"]] = [each["value"] for each in chosen]
    return form, sent


def submit(visitor, path, page, changes):
    """Change inputs and send the form; confirm a review or an updated plan as it is."""
    name = next(iter(changes))
    form, sent = read_form(page, name)
    page = visitor.post(urljoin(path, form.get("action")), sent | changes)
    for _ in range(3):
        if page.redirect_url or page.root.all(id="conflicts"):
            break
        is_review = page.root.all("section", id="found")
        is_updated = page.status == 409 or "changed since this form" in page.text
        if not is_review and not is_updated:
            break
        form, sent = read_form(page, name)
        if is_review:
            sent |= {"intent": "save", "accept": sent.get("warning", [])}
        page = visitor.post(path, sent)
    return page


def finish_operations():
    """Store the settings that a requested change of options would leave."""
    for operation in Operation.objects.all():
        request = operation.request
        Cluster.objects.filter(name="demo").update(
            options=request["options_then"],
            generation=operation.cluster.generation + 1,
            **request.get("container_then", {}),
        )
        operation.delete()


@dataclass
class Form:
    """Two users' changes to one form. `clash` changes `mine`'s field differently."""

    path: str
    theirs: dict
    mine: dict
    clash: dict | None = None
    shows: str = ""
    both: dict = field(default_factory=dict)
    finish: Callable = lambda: None

    def save(self, visitor, changes, page=None):
        page = submit(visitor, self.path, page or visitor.get(self.path), changes)
        self.finish()
        return page

    def read(self, visitor, names):
        sent = read_form(visitor.get(self.path), next(iter(self.mine)))[1]
        return {name: sent.get(name, []) for name in names}


def as_lists(changes):
    return {k: v if isinstance(v, list) else [v] for k, v in changes.items()}


_window = partial(
    Form,
    theirs={"days": ["sun"], "end": "06:00"},
    mine={"start": "02:00", "days": ["fri", "sat", "sun"]},
    both={"days": ["fri", "sun"]},
    clash={"start": "03:00"},
    shows="Opens at: 03:00",
)
FORMS = {
    "user": Form(
        "/users/{ann}/",
        theirs={"is_active": OFF},
        mine={"role": "look"},
        clash={"role": "superuser"},
        shows="Role: Admin",
    ),
    "host": Form(
        "/hosts/m1/edit/",
        theirs={"image_repository": "registry.example.org/etcd"},
        mine={"zone": "a"},
        clash={"zone": "b"},
        shows="Zone: b",
    ),
    "channel": Form(
        "/channels/{channel}/edit/",
        theirs={"enabled": OFF, "min_severity": "critical"},
        mine={"name": "mine"},
        clash={"name": "<b>theirs"},
        shows="Name: <b>theirs",
    ),
    "alert rule": Form(
        "/alerts/rules/slow_disk/",
        theirs={"enabled": OFF, "threshold": "900 ms"},
        mine={"hold_seconds": "5 min"},
        clash={"hold_seconds": "1 h"},
        shows="Hold time: 1 h",
    ),
    "schedule": Form(
        f"{DEMO}snapshots/schedule/",
        theirs={"continuous": ON, "weekly": "50"},
        mine={"daily": "60"},
        clash={"daily": "70"},
        shows="Daily snapshots to keep: 70",
    ),
    "window": _window(f"{DEMO}maintenance-window/"),
    "default window": _window("/maintenance-window/"),
    "defragmentation": Form(
        f"{DEMO}auto-defragment/",
        theirs={"min_size": "1 GiB"},
        mine={"percent": "60"},
        clash={"percent": "70"},
        shows="in percent: 70",
    ),
    "server names": Form(
        f"{DEMO}server-names/",
        theirs={"server_names": "b.example.org"},
        mine={"server_names": "a.example.org, b.example.org c.example.org"},
        both={"server_names": "b.example.org\r\nc.example.org"},
    ),
    "options": Form(
        f"{DEMO}options/",
        theirs={"options.log_level": "warn", "memory": "2g", "labels": "team=a"},
        mine={"options.max_wals": "3", "labels": "tier=b"},
        both={"labels": "team=a\r\ntier=b"},
        clash={"options.max_wals": "4"},
        shows="--max-wals: 4",
        finish=finish_operations,
    ),
    "connection": Form(
        "/clusters/prod/connection/",
        theirs={"endpoints": A},
        mine={"endpoints": f"{A}\r\n{B}\r\n{C}"},
        both={"endpoints": f"{A}\r\n{C}"},
    ),
    "admin user": Form(
        "/admin/auth/user/{ann}/change/",
        theirs={"is_active": OFF, "only_looks": ON, "groups": []},
        mine={"first_name": "Ann", "groups": ["1", "2"]},
        both={"groups": ["2"]},
        clash={"first_name": "Anna"},
        shows="First name: Anna",
    ),
    "admin group": Form(
        "/admin/auth/group/1/change/",
        theirs={"permissions": []},
        mine={"name": "mine"},
        clash={"name": "theirs"},
        shows="Name: theirs",
    ),
    "admin host": Form(
        "/admin/clusters/host/{host}/change/",
        theirs={"address": "ssh://root@m2.example.org"},
        mine={"image_repository": "a.example.org/etcd"},
        clash={"image_repository": "b.example.org/etcd"},
        shows="b.example.org/etcd",
    ),
    "admin cluster": Form(
        "/admin/clusters/cluster/{demo}/change/",
        theirs={"hands_off": ON},
        mine={"replace_after": "15"},
        clash={"replace_after": "30"},
        shows="(minutes): 30",
    ),
}


def each_form(names):
    return pytest.mark.parametrize("form", names, indirect=True)


@pytest.fixture
def form(request, rows):
    found = FORMS[request.param]
    return replace(found, path=found.path.format(**rows))


@each_form(FORMS)
def test_a_stale_form_keeps_both_users_changes(root, form):
    stale = root.get(form.path)
    assert form.save(root, form.theirs).redirect_url

    assert form.save(root, form.mine, stale).redirect_url

    expected = as_lists(form.theirs | form.mine | form.both)
    assert form.read(root, expected) == expected


@each_form([name for name, form in FORMS.items() if form.clash])
def test_a_conflict_saves_nothing_until_the_form_is_sent_again(root, form):
    stale = root.get(form.path)
    assert form.save(root, form.theirs | form.clash).redirect_url

    refused = form.save(root, form.mine, stale)

    assert refused.status == (200 if form.path.startswith("/admin/") else 409)
    assert form.shows in refused.root.id("conflicts").text
    expected = as_lists(form.theirs | form.clash)
    assert form.read(root, expected) == expected
    name = next(iter(form.mine))
    as_shown = {name: read_form(refused, name)[1][name]}
    assert form.save(root, as_shown, refused).redirect_url
    expected = as_lists(form.theirs | form.mine | form.both)
    assert form.read(root, expected) == expected


def test_a_stale_form_does_not_enable_a_disabled_user(root, ann):
    path = f"/users/{ann.pk}/"
    stale = root.get(path)
    User.objects.filter(pk=ann.pk).update(is_active=False)

    refused = submit(root, path, stale, {"name": "not a name"})
    submit(root, path, refused, {"name": "ann", "role": "look"})

    ann = User.objects.get(pk=ann.pk)
    assert (refused.status, ann.is_active, role_of(ann)) == (422, False, "look")


def test_the_same_change_on_both_sides_is_no_conflict(root, ann):
    path = f"/users/{ann.pk}/"
    stale = root.get(path)
    for _ in range(2):
        assert submit(root, path, stale, {"name": "anna"}).redirect_url


def test_the_acceptance_of_a_warning_keeps_a_change_made_meanwhile(root, rows):
    path = f"{DEMO}snapshots/schedule/"
    SnapshotSchedule.objects.update(continuous=True)
    warned = submit(root, path, root.get(path), {"continuous": OFF})
    SnapshotSchedule.objects.update(weekly=50)

    assert root.post(path, read_form(warned, "daily")[1]).redirect_url

    assert SnapshotSchedule.objects.values_list("continuous", "weekly")[0] == (
        False,
        50,
    )


def test_the_review_of_a_connection_keeps_a_change_made_meanwhile(root, rows):
    path = "/clusters/prod/connection/"
    sent = read_form(root.get(path), "endpoints")[1]
    review = root.post(path, sent, endpoints=f"{A} {B} {C}")
    submit(root, path, root.get(path), {"endpoints": A})

    back = root.post(path, read_form(review, "endpoints")[1], intent="edit")

    assert back.root.id("id_endpoints").text == f"{A} {C}"


@pytest.mark.parametrize(
    ("path", "model", "change", "shows"),
    [
        (f"{DEMO}snapshots/schedule/", SnapshotSchedule, {"daily": "9"}, "manually"),
        (f"{DEMO}auto-defragment/", AutoDefragmentation, {"percent": "9"}, ": off"),
        ("/maintenance-window/", MaintenanceWindow, {"days": ["sun"]}, "at: empty"),
    ],
)
def test_a_stale_form_does_not_bring_back_what_was_turned_off(
    root, rows, path, model, change, shows
):
    stale = root.get(path)
    model.objects.all().delete()

    refused = submit(root, path, stale, change)

    assert shows in refused.root.id("conflicts").text
    assert not model.objects.exists()


@pytest.mark.parametrize(
    ("name", "column"), [("minutes", "replace_after"), ("days", "free_space_days")]
)
def test_a_stale_interval_on_the_settings_tab_is_not_saved(root, demo, name, column):
    path = f"{DEMO}settings/"
    stale = root.get(path)
    Cluster.objects.update(**{column: 30})

    submit(root, path, stale, {name: ""})
    submit(root, path, stale, {name: "7"})

    assert getattr(Cluster.objects.get(), column) == 30
    fresh = root.get(path)
    assert "someone else has set" in fresh.text
    submit(root, path, fresh, {name: "7"})
    assert getattr(Cluster.objects.get(), column) == 7


def test_a_stale_admin_form_does_not_open_a_store_again(root, rows):
    path = f"/admin/clusters/store/{rows['store']}/change/"
    Store.objects.update(anonymous=True)
    sent = read_form(root.get(path), "anonymous")[1]
    Store.objects.update(anonymous=False)

    assert root.post(path, sent).redirect_url
    assert not Store.objects.get().anonymous


def test_stale_credentials_do_not_bring_back_the_machines_identity(root):
    path, where = "/destinations/s3/key/", {"address": "s3://backups", "endpoint": A}
    Destination.objects.create(name="s3", where=where | {"machine_identity": True})
    stale = root.get(path)
    Destination.objects.update(where=where)

    refused = submit(root, path, stale, {"access_key": ""})

    assert (refused.status, Destination.objects.get().where) == (409, where)


def test_no_secret_is_among_the_shown_values(root, rows, ann):
    ann.set_password("a long enough one")
    ann.save()
    for name, secret in (("admin user", "password"), ("channel", TOKEN)):
        page = root.get(FORMS[name].path.format(**rows))
        assert secret not in page.root.one("input", name=SHOWN)["value"]


@pytest.mark.parametrize(
    ("now", "sent", "merged"),
    [
        ("a=1", "a=3\r\nb=2", "a=3"),
        ("a=1\nb=2\nc=3", "b=2", "b=2\nc=3"),
        ("a=4\nb=2", "a=3\nb=2", None),
        ("b=2", "a=3\nb=2", None),
        ("a=4\nb=2", "b=2", None),
        ("a=1", "a=1\nb=2\nc=3\nc=4", None),
    ],
)
def test_lines_are_merged_by_their_names(now, sent, merged):
    data = QueryDict(mutable=True)
    data.update({"x": sent, SHOWN: encode_shown({"x": StoredLines("X", "a=1\nb=2")})})
    edit = Edit(data, {"x": StoredLines("X", now)})
    assert (None if edit.conflicts else edit.data["x"]) == merged


def test_every_admin_page_that_saves_merges_its_changes(root):
    request = RequestFactory().get("/")
    request.user = root.user
    editable = {
        model: each
        for model, each in admin.site._registry.items()
        if each.has_change_permission(request)
    }
    assert set(editable) == {User, Group, Host, Cluster, Store}
    for each in editable.values():
        assert issubclass(each.form, EditForm)
        assert not each.list_editable
        assert not each.inlines
