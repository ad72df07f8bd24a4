"""The page of a migration in each stage, and the links that lead to it."""

import uuid
from types import SimpleNamespace
from unittest.mock import patch

import pytest
from django.utils import timezone

from clusters.actions.accounts.users import set_viewer
from clusters.actions.external import migrated_source
from clusters.actions.migration import conflicts, late_writes, requests
from clusters.core.advice.evidence import Evidence
from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.keyspace.errors import no_quorum_error
from clusters.core.migration.results import CopyOutcome
from clusters.core.text import say
from clusters.models import (
    AutoDefragmentation,
    CheckupEvidence,
    Cluster,
    ClusterMigration,
    Observation,
    Operation,
)
from clusters.queries.migration.differences import compare_clusters
from clusters.queries.migration.prepare import target_request
from clusters.web.labels import COPY_OUTCOMES
from tests.routes import given
from tests.support import builders
from tests.web.conftest import Page
from tests.web.migration.rows import (
    PREVIEW,
    REHEARSED,
    end_last,
    finished,
    store_migration,
    store_source,
)

pytestmark = pytest.mark.django_db
PAGE = "/clusters/old/migration/"


@pytest.fixture
def source():
    return store_source()


@pytest.fixture
def target():
    return builders.record_observations(builders.cluster_row("shop"))


@pytest.fixture
def row(source, target):
    return store_migration(source, target)


def open_steps(page):
    steps = (page.root.id(f"step-{number}") for number in range(1, 5))
    return [number for number, step in enumerate(steps, 1) if step.has("open")]


def change(**columns):
    ClusterMigration.objects.update(**columns)


def store_evidence(source, **found):
    times = dict.fromkeys(("started_at", "collected_at", "due_at"), timezone.now())
    values = Evidence(**found).as_json()
    CheckupEvidence.objects.create(cluster=source, values=values, generation=1, **times)


def test_the_menu_leads_to_a_choice_of_free_managed_clusters(visitor, source, target):
    store_migration(store_source("other"), builders.cluster_row("taken", first_port=1))
    assert visitor.get("/clusters/old/").root.id("actions-menu").all("a", href=PAGE)
    page = visitor.get(PAGE, to="taken")
    assert open_steps(page) == [1]
    assert [one["value"] for one in page.root.id("id_to").all("option")] == ["", "shop"]
    assert not page.root.id("migration").all("form", method="post")


def test_the_create_form_has_the_settings_of_the_source(visitor, target):
    source = store_source(scheme="https")
    store_evidence(source, flags={"auto-compaction-retention": "7h"})
    link = visitor.get(PAGE).root.id("create-target")["href"]
    answers = Page(visitor.client.get(link)).answers
    assert (answers["name"], answers["size"]) == (["old-1"], ["3"])
    assert answers["options.auto_compaction_retention"] == ["7h"]
    assert "tls" in answers
    form = Page(visitor.client.get(link)).root
    assert form.one("h1").text == "Target for old"
    assert "upgrade, from etcd 3.5.21" in form.id("differences").text
    assert not form.id("settings").has("open")
    created = visitor.post("/clusters/new/", answers)
    assert created.status == 302
    assert visitor.get(created.redirect_url).root.all("a", href=f"{PAGE}?to=old-1")


def test_a_higher_request_limit_is_proposed_and_warned_of(visitor, row):
    store_evidence(row.source, flags={"max-request-bytes": "5000000"})
    assert "max_request_bytes=5000000" in visitor.get(PAGE).root.id("carried").text
    assert not visitor.get(PAGE).root.all("input", name="accept")
    Cluster.objects.filter(name="shop").update(options={"max_request_bytes": 2 << 20})
    assert visitor.get(PAGE).root.one("input", value="lower_request_limit")
    assert target_request(row.source, "new").options["max_request_bytes"] == 5_000_000


@pytest.mark.parametrize(
    ("via", "own", "found", "is_carried"),
    [
        ("form", "1h", "7h", True),
        ("form", "2h", "7h", False),
        ("form", "1h", "0", False),
        ("rest", "1h", "7h", True),
    ],
)
def test_only_the_default_auto_compaction_is_replaced(row, via, own, found, is_carried):
    store_evidence(row.source, flags={"auto-compaction-retention": found})
    create = {"kind": "create", "request": {"options": COMPACTION}}
    Operation.objects.create(cluster=row.target, state="succeeded", via=via, **create)
    row.target.options = COMPACTION | {"auto_compaction_retention": own}
    carried = compare_clusters(row.source, row.target).options
    assert carried == ({"auto_compaction_retention": found} if is_carried else {})


def test_the_source_s_cors_and_thresholds_replace_the_defaults(row):
    store_evidence(row.source, flags={"cors": "https://app.example.org:443"})
    create = {"kind": "create", "request": {"options": NARROW_CORS}}
    Operation.objects.create(cluster=row.target, state="succeeded", **create)
    row.target.options = NARROW_CORS
    AutoDefragmentation.objects.create(cluster=row.target)
    assert not compare_clusters(row.source, row.target).settings
    AutoDefragmentation.objects.create(cluster=row.source, percent=30)
    found = compare_clusters(row.source, row.target)
    assert found.options == {"cors": "https://app.example.org:443"}
    assert [(one.values["percent"], one.is_carried) for one in found.settings] == [
        (30, True)
    ]


@pytest.mark.parametrize("retention", ["", "0", "7h"])
def test_a_target_gets_the_defaults_where_its_source_shows_no_setting(row, retention):
    store_evidence(row.source, flags={"auto-compaction-retention": retention})
    request = target_request(row.source, "new")
    own = {"auto_compaction_retention": retention} if retention else COMPACTION
    assert request.options.items() >= (own | NARROW_CORS).items()
    assert (request.tls, request.auto_defragment, request.accept) == (False, True, ())


def test_a_chosen_target_shows_what_clients_need(visitor, target):
    store_source(scheme="https")
    page = visitor.get(PAGE, to="shop")
    assert open_steps(page) == [1]
    assert "127.0.0.1:20000" in page.root.id("target-endpoints").text
    assert "must use http" in page.root.id("certificate-advice").text
    assert open_steps(visitor.get(PAGE, to="shop", rehearse="")) == [2]
    assert not ClusterMigration.objects.exists()


def test_the_open_step_follows_the_stage_for_both_clusters(visitor, row):
    for columns, step in (({}, 2), (REHEARSED, 3), (finished(), 4)):
        change(source_name="old", **columns)
        for name in ("old", "shop"):
            path = f"/clusters/{name}/migration/"
            assert open_steps(visitor.get(path)) == [step]
            assert (
                visitor.get(f"/clusters/{name}/").root.id("tab-overview").all(href=path)
            )
    assert "about 8 s" in visitor.get(PAGE).root.id("step-2").text


def test_a_running_cut_over_offers_only_its_progress(visitor, row):
    operation = builders.operation_row("shop", "restore", request={"migration": "old"})
    change(operation=operation)
    page, path = visitor.get(PAGE), f"/operations/{operation.pk}/"
    assert page.root.id("step-3").all("a", href=path)
    assert "Cut over to shop" in page.root.id("last-operation").text
    assert not page.root.id("migration").all("form")
    assert visitor.get(path).root.all("a", href="/clusters/shop/migration/")


def test_a_rejection_shows_its_prefixes_and_keeps_the_ports(visitor, row):
    text = say("Still written: {prefixes}", prefixes="/<b>jobs/")
    asked = {"client_ports": [2379, 2479, 2579]}
    end_last(
        row, "restore", "rejected", code="source_changing", text=text, request=asked
    )
    page = visitor.get(PAGE)
    assert open_steps(page) == [3]
    assert "/<b>jobs/" in page.root.id("last-operation").text
    assert page.root.id("own-addresses").has("open")
    assert page.root.id("id_client_ports")["value"] == "2379, 2479, 2579"
    assert not page.root.all("input", name="accept")


def test_renewed_leases_can_be_accepted_after_a_rejection(visitor, row):
    end_last(row, "restore", "rejected", code="leases_renewed")
    assert (
        not visitor.get(PAGE).root.one("input", value="leases_renewed").has("checked")
    )
    page = visitor.post(f"{PAGE}cut-over/", to="shop", accept="leases_renewed")
    assert page.status == 422
    assert page.notes("confirm")
    assert page.root.one("input", value="leases_renewed").has("checked")


def test_the_form_passes_its_values_to_the_cut_over(visitor, row):
    sent = {"confirm": " shop", "accept": "leases_renewed", "client_ports": "2379-2381"}
    started = SimpleNamespace(pk=uuid.uuid4())
    with patch.object(requests, "migrate_cluster", return_value=started) as action:
        page = visitor.post(f"{PAGE}cut-over/", sent, to="shop")
    assert page.redirect_url == PAGE
    assert action.call_args.args[1:] == ("old", "shop")
    assert action.call_args.kwargs == {
        "confirm": "shop",
        "accept": ["leases_renewed"],
        "client_ports": (2379, 2380, 2381),
    }


@pytest.mark.parametrize("ports", ["2379, x", "2379"])
def test_wrong_ports_are_explained_and_start_nothing(visitor, row, ports):
    page = visitor.post(
        f"{PAGE}cut-over/", to="shop", confirm="shop", client_ports=ports
    )
    assert (page.status, open_steps(page)) == (422, [3])
    assert page.notes("client_ports")
    assert page.root.id("id_client_ports")["value"] == ports
    assert not Operation.objects.exists()


def test_a_rehearsal_starts_from_the_page(visitor, source, target):
    page = visitor.post(f"{PAGE}rehearse/", to="shop")
    assert page.redirect_url == PAGE
    page = visitor.get(PAGE)
    assert open_steps(page) == [2]
    live = page.root.id("step-2").one(id="last-operation")["data-live"]
    assert visitor.get(live).root.id("last-operation").all("progress")
    Operation.objects.update(state="failed", finished_at=timezone.now())
    assert visitor.get(live).redirect_url
    assert not visitor.get(PAGE).root.id("last-operation").has("data-live")


def test_afterwards_has_the_proof_and_the_cost_of_going_back(visitor, row, target):
    change(**finished())
    assert "next health check" in visitor.get(PAGE).root.id("going-back").text
    facts = RevisionWatermark(revision=1012).as_facts()
    Observation.keep("healthy", facts, cluster=target)
    page = visitor.get(PAGE)
    assert "lose 12 writes" in page.root.id("going-back").text
    assert page.root.id("proof").text == "Keys 394 Leases 2 Users 3 Roles 4"
    assert "/app/1.json deleted 92" in page.root.id("late-writes").text
    assert page.root.id("step-4").all("a", href="/clusters/old/delete/")
    assert not page.root.id("step-3").all("form")
    change(
        late_writes={
            "/a": {"revision": 91, "is_delete": False, "copied_revision": 1003}
        }
    )
    assert "lose 11 writes" in visitor.get(PAGE).root.id("going-back").text
    assert visitor.get("/clusters/shop/delete/").root.all(
        "a", href="/clusters/shop/migration/"
    )


def test_a_copy_without_a_proof_is_not_called_equal(visitor, row):
    change(**finished() | {"proof": None})
    page = visitor.get(PAGE)
    assert page.root.id("unproven")
    assert "were equal" not in page.text


def test_late_writes_are_copied_up_to_the_previewed_revision(visitor, row):
    change(**finished())
    with patch.object(late_writes, "preview_late_copy", return_value=PREVIEW):
        page = visitor.post(f"{PAGE}copy-writes/")
    assert "/app/3.json skip: it has changed" in page.root.id("copied-keys").text
    revision = page.root.one("input", name="revision")["value"]
    with patch.object(late_writes, "copy_late_writes", return_value=PREVIEW) as action:
        page = visitor.post(f"{PAGE}copy-writes/", revision=revision)
    assert action.call_args.kwargs == {"revision": 1200}
    assert "What copying did" in page.text
    assert "/app/0.json" in page.root.id("late-writes").text  # what is still open
    assert set(COPY_OUTCOMES) == set(CopyOutcome)


def test_no_copy_is_offered_after_a_restore_of_the_target(visitor, row, target):
    change(**finished())
    assert "Preview the copy" in visitor.get(PAGE).text
    restore = Operation.objects.create(
        cluster=target, cluster_name="shop", kind="restore", state="succeeded"
    )
    restore.steps.create(seq=1, kind="keep_data", target="shop", state="succeeded")
    page = visitor.get(PAGE)
    assert "Preview the copy" not in page.text
    assert (
        "shop has been reset or restored since the cut-over. Compare each" in page.text
    )
    assert "/app/1.json" in page.root.id("late-writes").text


@pytest.mark.parametrize("is_finished", [False, True])
def test_a_migration_can_be_ended_without_its_source(visitor, row, source, is_finished):
    change(**finished() if is_finished else REHEARSED)
    source.delete()
    page = visitor.get(path := "/clusters/shop/migration/")
    assert "disconnected" in page.text
    forms = page.root.id("migration").all("form")
    assert [form["action"] for form in forms] == [f"{path}end/"]
    answers = {"accept": ["late_writes_uncopied"]} if is_finished else {}
    assert visitor.post(f"{path}end/", answers).redirect_url == "/clusters/shop/"
    assert not ClusterMigration.objects.exists()


def test_an_unreadable_source_is_not_said_to_have_no_writes(visitor, row):
    change(**finished() | {"late_writes": {}})
    assert "No write to the source" in visitor.get(PAGE).text
    Observation.keep("down", {"revision": None}, cluster=row.source)
    page = visitor.get(PAGE)
    assert "cannot read old" in page.root.id("unreadable-source").text
    assert "No write to the source" not in page.text


@pytest.mark.parametrize("path", [f"{PAGE}end/", "/clusters/old/delete/"])
def test_a_failed_last_read_of_the_source_needs_acceptance(visitor, row, path):
    change(**finished() | {"late_writes": {}})
    with patch.object(migrated_source, "request_once", side_effect=no_quorum_error()):
        refused = visitor.post(path, confirm="old")
        assert refused.status == 422
        accept = refused.root.one("input", name="accept")["value"]
        assert visitor.post(path, confirm="old", accept=accept).status == 302


@pytest.mark.parametrize("path", [f"{PAGE}end/", "/clusters/old/delete/"])
def test_changed_users_are_accepted_together_with_late_writes(visitor, row, path):
    change(**finished())
    with (
        patch.object(migrated_source, "check_source"),
        patch.object(migrated_source, "request_once", return_value=True),
        patch.object(
            migrated_source, "read_cut_over_result", return_value={"auth_revision": 5}
        ),
    ):
        refused = visitor.post(path, confirm="old", accept="late_writes_uncopied")
        accept = [box["value"] for box in refused.root.all("input", name="accept")]
        assert accept == ["late_writes_uncopied", "late_users_uncopied"]
        assert visitor.post(path, {"accept": accept}, confirm="old").status == 302


def test_the_cut_over_leads_with_fresh_counts_and_the_write_rate(visitor, row, target):
    change(**REHEARSED)
    Observation.keep(
        "healthy", RevisionWatermark(revision=9).as_facts(), cluster=target
    )
    trend = [[0, 1, 1], [5, 1, 100], [10, 1, 110]]
    Observation.keep("healthy", {"trend": trend}, cluster=row.source)
    counts = {"old": 413, "shop": 0}
    with patch.object(requests, "count_keys_now", lambda _, name: counts[name]):
        page = visitor.get(PAGE)
        assert page.root.id("key-counts").text == "0 keys now, 413 afterwards."
        assert not page.root.all("input", value="target_has_keys")
        counts["shop"] = 2
        assert visitor.get(PAGE).root.one("input", value="target_has_keys")
        counts |= {"old": 0, "shop": 0}
        assert visitor.get(PAGE).root.one("input", value="empties_cluster")
    assert "old still gets 2 writes per second" in page.root.id("write-rate").text
    Observation.keep("healthy", {"trend": [*trend, [15, 1, 110]]}, cluster=row.source)
    assert "got no write" in visitor.get(PAGE, part="live").text


def test_a_prediction_ends_with_a_resize_of_the_target(visitor, row):
    change(rehearsal=REHEARSED["rehearsal"] | {"hosts": ["docker"]})
    page = visitor.get(PAGE)
    assert (open_steps(page), bool(page.root.id("outdated"))) == ([2], True)
    assert "Expected write pause" not in page.text


def test_going_back_from_the_source_s_ports_deletes_the_target(visitor, row):
    change(**finished())
    request = {"migration": "old", "client_ports": [2379]}
    builders.operation_row(
        "shop", "restore", "succeeded", request=request
    ).steps.create(seq=1, kind="keep_data", state="succeeded")
    page = visitor.get(PAGE)
    assert "127.0.0.1:20000" in page.root.id("new-endpoints").text
    steps = page.root.id("go-back")
    assert "client ports 2379" in steps.text
    assert steps.one("a", cls="button")["href"] == "/clusters/shop/delete/"


def test_a_skipped_write_is_compared_and_overwritten(visitor, row, monkeypatch):
    for module in (conflicts, migrated_source):
        monkeypatch.setattr(module, "request_once", given.copy_every_late_write)
    skipped = {"is_settled": True, "outcome": "changed_on_target", "is_delete": False}
    change(**finished() | {"late_writes": {"/a&<b>": {"revision": 91, **skipped}}})
    link = visitor.get(PAGE).root.id("skipped-writes").one("a")["href"]
    page = Page(visitor.client.get(link))
    assert given.CANARY in page.root.id("late-conflict").text

    shown = {
        name: page.root.one("input", name=name)["value"]
        for name in ("key", "fingerprint")
    }
    stale = visitor.post(f"{PAGE}conflict/", shown | {"fingerprint": "90-1-0"})
    done = visitor.post(f"{PAGE}conflict/", shown, decision="overwrite")

    assert (stale.status, done.redirect_url) == (409, PAGE)
    assert not visitor.get(PAGE).root.all(id="skipped-writes")


def test_without_its_source_a_transaction_is_listed_whole_and_kept(visitor, row):
    write = {"revision": 91, "is_delete": False}
    change(**finished() | {"late_writes": {"alice": write, "bob": write}})
    row.source.delete()
    page = visitor.get(path := "/clusters/shop/migration/conflict/", key="alice")
    assert "alice bob" in page.root.id("late-conflict").text
    assert not page.root.all("button", value="overwrite")

    shown = page.root.one("input", name="fingerprint")["value"]

    assert visitor.post(path, key="alice", fingerprint=shown).status == 302


def test_ending_it_twice_leads_to_the_cluster(visitor, source):
    assert visitor.post(f"{PAGE}end/").redirect_url == "/clusters/old/"


def test_a_viewer_sees_each_stage_without_buttons(visitor, ann, source, target):
    set_viewer(ann, viewer=True)
    pages = [visitor.get(PAGE), visitor.get(PAGE, to="shop")]
    store_migration(source, target, **REHEARSED)
    pages.append(visitor.get(PAGE))
    change(**finished())
    pages.append(visitor.get(PAGE))
    assert "/app/0.json" in pages[-1].text
    for steps in (page.root.id("migration") for page in pages):
        assert not steps.all("form")
        assert not steps.all("a", cls="button")


def test_a_cluster_that_cannot_move_shows_the_reason_instead(visitor, source, target):
    store_evidence(source, has_kubernetes=True)
    for name, reason in (("old", "Kubernetes"), ("shop", "already manages")):
        page = visitor.get(f"/clusters/{name}/migration/")
        assert reason in page.root.id("reason-1").text
        assert not page.root.all(id="step-1")
