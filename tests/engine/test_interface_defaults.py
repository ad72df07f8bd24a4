"""The same minimal request has the same safe result through every interface.

A form is submitted as it was rendered, with only what has no default filled in.
"""

from functools import partial

import pytest

from clusters import actions
from clusters.actions.rollouts import requests
from clusters.core.etcd.default_options import COMPACTION
from clusters.management import destinations
from clusters.models import Cluster, Destination, Operation, Snapshot
from clusters.queries.rollouts.definitions import load_definitions
from tests.api.conftest import ApiClient
from tests.engine.backups import test_restore as restores
from tests.engine.conftest import ACTOR
from tests.engine.rollouts import conftest as rollouts
from tests.management import conftest as commands
from tests.support.backups.new_destinations import pass_destination_tests
from tests.web.conftest import Page, Visitor

pytestmark = pytest.mark.guarantee

snapshot_dir, taken = restores.snapshot_dir, restores.taken
manage, run = commands.manage, rollouts.run

CLUSTER = {"name": "shop", "hosts": ["world"]}
NAS = {"name": "nas", "address": "/mnt/nas"}
ADMIN = "/admin/clusters/cluster/"


class Interfaces:
    def __init__(self, user, manage):
        self.command, self._visitor = manage, Visitor(user)
        self.rest = ApiClient(actions.create_token(user.username, "test")).send

    def form(self, path, **entered):
        """Submit the last form of the page that has the first entered field."""
        forms = self._visitor.get(path.partition("?")[0], **query_of(path)).root
        *_, form = (f for f in forms.all("form") if f.all(name=next(iter(entered))))
        self._visitor.post(form.get("action") or path, Page.answers_of(form) | entered)

    def admin_delete(self, name):
        pk = Cluster.objects.get(name=name).pk
        self.form(f"{ADMIN}{pk}/delete/", **{f"confirm_{pk}": name})


def query_of(path):
    return dict(pair.split("=") for pair in path.partition("?")[2].split("&") if pair)


def created():
    found = load_definitions(["shop"])["shop"].definition
    return {name: found[name] for name in ("tls", "auto_defragment", "options")}


def deleted():
    final = Snapshot.objects.latest("taken_at")
    return {
        "clusters": Cluster.objects.count(),
        "revision": final.revision,
        "expires": bool(final.manifest.get("expires_at")),
    }


def restored():
    request = Operation.objects.get(cluster_name="shop").request
    return {
        "raises_revision": request["raise_revision"],
        "tls": Cluster.objects.get(name="shop").to_spec().has_certificates,
    }


def added():
    return {"saved": list(Destination.objects.values_list("name", flat=True))}


# By request: how to read its result, the expected one, and how each interface makes it.
# The admin site links to the page for a restore, and adds no destinations.
REQUESTS = {
    "create": (
        created,
        {"tls": True, "auto_defragment": True, "options": COMPACTION},
        {
            "page": lambda by: by.form("/clusters/new/", **CLUSTER),
            "admin": lambda by: by.form(f"{ADMIN}add/", **CLUSTER),
            "rest": lambda by: by.rest("POST", "/clusters/", CLUSTER),
            "command": lambda by: by.command("create_cluster", "shop", "--host=world"),
            "apply": lambda _: requests.apply_file(ACTOR, rollouts.file_of(CLUSTER)),
        },
    ),
    # Three of the writes came after the cluster's only snapshot.
    "delete": (
        deleted,
        {"clusters": 0, "revision": 9, "expires": True},
        {
            "page": lambda by: by.form("/clusters/a/delete/", confirm="a"),
            "admin": partial(Interfaces.admin_delete, name="a"),
            "rest": lambda by: by.rest("DELETE", "/clusters/a/?confirm=a"),
            "command": lambda by: by.command("delete_cluster", "a", "--confirm=a"),
        },
    ),
    "restore": (
        restored,
        {"raises_revision": True, "tls": False},  # like its source
        {
            "page": lambda by: by.form("/clusters/a/restore/?goal=copy", name="shop"),
            "rest": lambda by: by.rest(
                "POST", "/clusters/a/restore/", {"name": "shop"}
            ),
            "command": lambda by: by.command("restore_cluster", "a", "--as=shop"),
        },
    ),
    "destination without a passphrase": (
        added,
        {"saved": []},
        {
            "page": lambda by: by.form("/destinations/new/", **NAS),
            "rest": lambda by: by.rest("POST", "/destinations/", NAS),
            "command": lambda by: by.command("add_destination", *NAS.values()),
        },
    ),
    "destination that declines encryption": (
        added,
        {"saved": ["nas"]},
        {
            "page": lambda by: by.form("/destinations/new/", **NAS, encrypt="no"),
            "rest": lambda by: by.rest(
                "POST", "/destinations/", NAS | {"encryption": False}
            ),
            "command": lambda by: by.command(
                "add_destination", *NAS.values(), "--no-encryption"
            ),
        },
    ),
}


@pytest.mark.usefixtures("taken")
@pytest.mark.parametrize(
    ("kind", "interface"),
    [(kind, interface) for kind, row in REQUESTS.items() for interface in row[2]],
)
def test_a_minimal_request_gets_the_safe_defaults(
    kind, interface, admin_user, manage, run, monkeypatch
):
    monkeypatch.setattr(destinations, "SYNC_TIMEOUT_SECONDS", 0.0)
    pass_destination_tests(monkeypatch)
    read, expected, ways = REQUESTS[kind]

    ways[interface](Interfaces(admin_user, manage))
    run()

    assert not Operation.objects.exclude(state="succeeded").exists()
    assert read() == expected
