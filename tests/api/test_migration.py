"""The REST routes of a migration. tests/scenarios/external/ moves real clusters."""

import pytest

from clusters import actions
from clusters.core.text import quote, say, with_details
from clusters.models import Cluster, ClusterMigration, Operation
from tests.api.conftest import ApiClient
from tests.routes import given
from tests.support import builders
from tests.support.external.stored_migrations import PROOF, REHEARSAL, store_migration

PATH = "/clusters/external/migration/"
CUT_OVER = {"to": "a", "confirm": "a", "accept": ["target_has_keys"]}


@pytest.fixture(autouse=True)
def _clusters(db):
    given.external({})
    builders.record_observations(builders.cluster_row("a"))


def test_source_and_target_show_the_same_migration(api):
    late = {"/a": {"revision": 9, "is_delete": True}}
    store_migration("external", "a", late_writes=late)

    found = api.found(PATH)

    assert found == api.found("/clusters/a/migration/")
    assert (found["stage"], found["revision"]) == ("finished", 7)
    assert (found["rehearsal"], found["proof"]) == (
        REHEARSAL | {"largest_value": 0, "is_outdated": False},
        PROOF,
    )
    assert found["late_writes"] == [{"key": "/a", "revision": 9, "is_delete": True}]
    assert api.get(PATH).headers["Cache-Control"] == "no-store"


def test_a_limited_token_reads_a_migration_only_with_both_clusters(user):
    store_migration("external", "a")
    one, both = (
        ApiClient(actions.create_token("ann", "-".join(names), clusters=names))
        for names in (["external"], ["external", "a"])
    )

    assert (one.get(PATH).json()["code"], both.get(PATH).status_code) == (
        "token_limited",
        200,
    )
    assert both.send("DELETE", PATH).json()["code"] == "token_limited"


def test_a_token_for_the_target_learns_nothing_of_the_source(api, user):
    api.send("POST", f"{PATH}cut-over/", CUT_OVER)
    text = with_details(say("The source still changes."), quote("external: /secret/"))
    operation = builders.end(
        Operation.objects.get(), "rejected", explanation=text.as_json()
    )
    api.send("DELETE", PATH)
    limited = ApiClient(actions.create_token("ann", "target", clusters=["a"]))
    paths = ("/audit/", "/operations/", f"/operations/{operation.pk}/", "/clusters/a/")

    shown = " ".join(limited.get(path).content.decode() for path in paths)

    assert ("migration.cut_over" in shown, "still changes" in shown) == (True, True)
    assert '"external"' not in shown.replace('"external":null', "")
    assert "/secret/" not in shown
    assert limited.found("/audit/?target=external")["results"] == []
    assert api.found(paths[2])["explanation"] == "external: /secret/"


def test_a_dry_run_of_the_cut_over_needs_no_confirmation(api):
    found = api.send("POST", f"{PATH}cut-over/?dry_run=true", {"to": "a"}).json()

    assert (found["keys_now"], found["keys_afterwards"]) == (None, None)
    assert "options_unread" in {one["code"] for one in found["differences"]}
    assert not Operation.objects.exists()


def test_a_cut_over_is_reported_as_a_restore_with_its_own_variant(api):
    accepted = api.send("POST", f"{PATH}cut-over/", CUT_OVER).json()
    started = api.found(f"/operations/{accepted['operation']}/")
    cluster = api.found("/clusters/a/")

    assert (started["kind"], started["variant"]) == ("restore", "cut-over")
    assert cluster["operation_variant"] == "cut-over"


def test_ending_keeps_both_clusters(api):
    store_migration("external", "a")

    assert api.send("DELETE", f"{PATH}?accept=late_writes_uncopied").status_code == 204

    assert api.get(PATH).json()["code"] == "no_migration"
    assert Cluster.objects.count() == 2


def test_late_writes_are_previewed_and_then_copied(api, monkeypatch):
    given.answer_for_the_worker(monkeypatch)
    late = {"/a": {"revision": 9, "is_delete": False}}
    store_migration("external", "a", late_writes=late, checked_revision=9)

    preview = api.found(f"{PATH}late-writes/")
    assert preview == {
        "revision": 9,
        "keys": [{"key": "/a", "outcome": "put"}],
        "has_unlisted_writes": False,
        "may_recreate_keys": False,
        "uncopied": 0,
    }
    assert api.found(PATH)["late_writes"]

    assert api.post(f"{PATH}late-writes/", {"revision": 9}).json() == preview
    assert not api.found(PATH)["late_writes"]


def test_the_proposed_target_is_the_body_of_a_create(api, host):
    body = api.found(f"{PATH}target/?to=shop")

    created = api.post("/clusters/", body | {"hosts": ["local"]})

    assert created.status_code == 202, created.json()
    assert Cluster.objects.get(name="shop").size == 1


def test_a_managed_cluster_gets_no_target(api):
    refused = api.get("/clusters/a/migration/target/")

    assert (refused.status_code, refused.json()["code"]) == (400, "already_managed")


@pytest.mark.parametrize(
    ("step", "body", "stage"),
    [
        ("rehearsal/", {"to": "a"}, "rehearsing"),
        ("cut-over/", CUT_OVER, "cutting_over"),
    ],
)
def test_a_repeated_step_returns_its_operation(api, step, body, stage):
    first, again = (api.post(PATH + step, body, Idempotency_Key="k") for _ in range(2))

    assert (first.status_code, again.status_code) == (202, 202), again.json()
    found = api.found(PATH)
    assert first.json()["operation"] == again.json()["operation"] == found["operation"]
    assert (first.json()["cluster"], found["stage"]) == ("a", stage)


@pytest.mark.parametrize(
    ("step", "body", "field"),
    [
        ("rehearsal/", {}, "to"),
        ("rehearsal/", {"to": "a\0"}, "to"),
        ("cut-over/", {"to": "a"}, "confirm"),
        ("cut-over/", CUT_OVER | {"confirm": "external"}, "confirm"),
        ("cut-over/", CUT_OVER | {"client_ports": [21000]}, "client_ports"),
        ("cut-over/", CUT_OVER | {"client_ports": [0, -1, 10**30]}, "client_ports"),
        ("cut-over/", CUT_OVER | {"dry_run": True}, "dry_run"),
        ("late-writes/", {}, "revision"),
        ("late-writes/", {"revision": 0}, "revision"),
        ("late-writes/", {"revision": 2**63}, "revision"),
    ],
)
def test_bad_input_changes_nothing(api, step, body, field):
    refused = api.post(PATH + step, body)

    assert refused.status_code == 400, refused.json()
    assert field in refused.json()["errors"]
    assert not Operation.objects.exists()
    assert not ClusterMigration.objects.exists()
