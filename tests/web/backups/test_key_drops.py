"""Restores and recoveries warn of data from between a drop in keys and their return."""

from itertools import chain

import pytest

from clusters.core.backups.manifest import Manifest
from clusters.core.metrics.tracking import MemberState
from clusters.models import MetricScrape, Observation, Operation, Snapshot
from clusters.models.backups.key_drops import find_key_drop
from tests.web.backups import test_previews as previews
from tests.web.backups.test_previews import IN_PLACE, checkboxes

history, api, manage = previews.history, previews.api, previews.manage
CODE = "after_key_drop"
TEXT = "This data has only 1 key, after a sharp drop from 301. The cluster later had"
OFFER = "Restore that snapshot…"


@pytest.fixture
def undone(history):
    """Delete 300 of 301 keys, take a snapshot, and restore the keys."""
    history.cluster.etcd_id = "1"
    history.cluster.save()
    history.full = history.snapshot(10, keys=301)
    history.dropped = history.snapshot(11, keys=1)
    MetricScrape.store_counts(history.cluster, 14, keys=301)
    return history


def drop_of(row):
    source = Manifest.from_json(row.manifest)
    return find_key_drop(row.cluster_uuid, source, row.revision, source.keys)


def offers(page):
    return [link["href"] for link in page.root.all("a") if link.text == OFFER]


def lose_members(cluster):
    Observation.keep("no_quorum", {}, cluster=cluster)
    for member in cluster.members.all():
        Observation.keep("lost", {}, member=member)


def test_a_recovery_warns_first_and_offers_the_snapshot_before(undone, visitor):
    lose_members(undone.cluster)
    page = visitor.get(path := "/clusters/a/recover/")
    assert TEXT in page.text
    assert "(1 key)" in page.text
    assert checkboxes(page) == [CODE, "from_snapshot"]
    assert offers(page) == [f"/snapshots/{undone.full.pk}/restore/"]
    assert visitor.post(path, confirm="a", accept="from_snapshot").status == 422
    assert visitor.post(path, confirm="a", accept=[CODE, "from_snapshot"]).redirect_url


@pytest.mark.parametrize(("revision", "warns"), [(9, True), (14, False)])
def test_a_recovery_warns_if_that_data_is_ahead_of_the_survivor(
    undone, visitor, revision, warns
):
    lose_members(undone.cluster)
    facts = {"serves": False, "id": "1", "revision": revision}
    Observation.keep("started", facts, member=undone.cluster.members.first())
    assert (CODE in checkboxes(visitor.get("/clusters/a/recover/"))) == warns


@pytest.mark.parametrize("where", ["same", "new"])
@pytest.mark.parametrize("when", ["when=newest", "revision=11", "snapshot={id}"])
def test_every_restore_page_warns_and_offers_it(undone, visitor, when, where):
    query = f"?what=all&where={where}&{when.format(id=undone.dropped.pk)}"
    page = visitor.get(f"/clusters/a/restore/{query}")
    page = visitor.get(page.redirect_url) if page.redirect_url else page
    assert page.text.count(TEXT) == 1
    assert checkboxes(page) == [CODE]
    goal = "back" if where == "same" else "copy"
    assert offers(page) == [f"/snapshots/{undone.full.pk}/restore/?goal={goal}"]


@pytest.mark.parametrize("way", [IN_PLACE, {"way": "new", "name": "b"}])
def test_a_page_restores_the_data_once_the_warning_is_accepted(undone, visitor, way):
    shown = {"shown": "11", "source": str(undone.dropped.pk)}
    assert visitor.post("/clusters/a/restore/", way | shown).status == 422
    assert visitor.post("/clusters/a/restore/", way | shown, accept=CODE).redirect_url


@pytest.mark.parametrize("query", ["", "?dry_run=true"])
@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("/snapshots/{id}/restore/", {"in_place": True, "confirm": "a"}),
        ("/snapshots/{id}/restore/", {"name": "b"}),
        ("/clusters/a/restore/", {"at": "latest", "in_place": True, "confirm": "a"}),
        ("/clusters/a/restore/", {"at": "latest", "name": "b"}),
        ("/clusters/a/recover/", {"confirm": "a", "accept": ["from_snapshot"]}),
    ],
)
def test_rest_uses_the_newest_data_once_it_is_accepted(undone, api, path, body, query):
    lose_members(undone.cluster)
    url = path.format(id=undone.dropped.pk) + query
    refused = api.post(url, body)
    has_plan = query and "confirm" in body
    assert refused.status_code == (200 if has_plan else 400)
    errors = chain.from_iterable(refused.json()["errors"].values())
    (message,) = (error["message"] for error in errors if error["code"] == CODE)
    assert f"Snapshot {str(undone.full.pk)[:8]}" in message
    assert not Operation.objects.filter(finished_at=None).exists()

    answer = api.post(url, body | {"accept": [*body.get("accept", ()), CODE]})
    assert answer.status_code == (200 if query else 202), answer.json()
    if not query:
        assert undone.dropped.key in str(Operation.objects.first().request)


@pytest.mark.parametrize("way", [("--as", "b"), ("--in-place", "--confirm", "a")])
@pytest.mark.parametrize("moment", [(), ("--at", "latest")])
def test_the_command_reports_it_once_and_needs_acceptance(undone, manage, moment, way):
    refused = manage("restore_cluster", "a", *moment, *way)
    assert (refused.code, (refused.out + refused.err).count(TEXT)) == (2, 1)
    assert f"--accept {CODE}" in refused.err
    assert manage("restore_cluster", "a", *moment, *way, "--accept", CODE).code == 0


def test_the_snapshot_from_before_does_not_advise_the_newest_data(undone, visitor):
    page = visitor.get(f"/snapshots/{undone.full.pk}/restore/")
    assert "However, the newest data has only 1 key." in page.text
    assert "--at latest" not in page.text
    assert CODE not in checkboxes(page)


def test_a_count_that_failed_does_not_end_the_warning(undone):
    for _ in range(2):
        MetricScrape.store_counts(undone.cluster, 0, keys=None)
        assert drop_of(undone.dropped).seen == 301


def test_an_intended_delete_causes_no_warning(undone):
    MetricScrape.store_counts(undone.cluster, 11, keys=1)
    assert drop_of(undone.dropped) is None


def test_a_count_from_before_the_delete_is_not_later(undone):
    MetricScrape.objects.update(counted_keys=[1.0, 301, "1", 10])
    assert drop_of(undone.dropped) is None


@pytest.mark.parametrize(("seconds", "warns"), [(-5, False), (5, True)])
def test_keys_that_clients_wrote_count_if_they_were_scraped_since(
    undone, seconds, warns
):
    state = MemberState(key_counts=[(undone.dropped.taken_at.timestamp() + seconds, 9)])
    MetricScrape.objects.update(counted_keys=None, states={"etcd1": state.as_json()})
    assert bool(drop_of(undone.dropped)) == warns


def test_a_later_snapshot_shows_the_keys_and_has_no_warning_itself(undone):
    MetricScrape.objects.all().delete()
    later = undone.snapshot(14, keys=301)
    assert (drop_of(undone.dropped).seen, drop_of(later)) == (301, None)


@pytest.mark.parametrize(("seen", "warns"), [(11, False), (301, True)])
def test_growth_long_after_a_drop_warns_only_if_it_is_sharp(undone, seen, warns):
    newest = undone.snapshot(12, keys=10)
    MetricScrape.store_counts(undone.cluster, 14, keys=seen)
    assert bool(drop_of(newest)) == warns


def test_a_snapshot_that_failed_its_test_is_not_offered(undone):
    proof = {"at": "2026-12-18T15:00:00Z", "revision": 10, "keys": 0, "seconds": 1}
    rows = Snapshot.objects.filter(pk=undone.full.pk)
    rows.update(manifest=undone.full.manifest | {"proof": proof})
    drop = drop_of(undone.dropped)
    assert (drop.before, drop.offer) == (301, None)
