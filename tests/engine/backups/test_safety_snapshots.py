"""A change waits for its safety snapshot, and changes nothing if that fails."""

import pytest

from clusters import actions, queries
from clusters.backups import folder
from clusters.core.errors import ConflictError
from clusters.engine import sweep, wiring
from clusters.models import Cluster, Operation
from clusters.queries import ChangeRequest
from clusters.queries.members.changes import member_change
from tests.engine.conftest import ACTOR

pytestmark = pytest.mark.guarantee

VERSION = "3.6.17"
CHANGE_FIELDS = {
    "upgrade": {"version": "3.7.4"},
    "downgrade": {"version": "3.5.36"},
    "resize": {"size": 1},
}
KINDS = ("delete", *CHANGE_FIELDS)


@pytest.fixture(autouse=True)
def cluster(form, settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    return form(version=VERSION)


def request(kind):
    if kind == "delete":
        return actions.delete_cluster(ACTOR, "a", confirm="a", snapshot=True)
    change_request = ChangeRequest(kind=kind, **CHANGE_FIELDS[kind])
    plan = member_change("a", change_request)
    accept = [problem.code for problem in plan.problems]
    return actions.change_members(
        ACTOR, "a", change_request, accept=accept, confirm=plan.word
    )


@pytest.mark.parametrize("kind", KINDS)
def test_safety_snapshot_survives_cleanup_and_has_the_old_spec(
    kind, finish, monkeypatch
):
    write = folder._write_data

    def write_then_clean_up(*arguments):
        written = write(*arguments)
        wiring.get_snapshot_catalog().maintain()
        return written

    monkeypatch.setattr(folder, "_write_data", write_then_clean_up)
    assert finish(request(kind)).state == "succeeded"
    ((row,), _) = queries.snapshot_list()
    assert row.reason == ("before_delete" if kind == "delete" else "before_change")
    create = row.manifest["create"]
    assert (create["version"], create["size"]) == (VERSION, 3)


@pytest.mark.parametrize("kind", KINDS)
def test_failed_snapshot_blocks_the_change_until_skipped(
    kind, cluster, finish, settings
):
    settings.PANEL_SNAPSHOTS_GB = 0
    before = cluster.to_spec()
    first = finish(request(kind))
    again = finish(actions.retry_operation(ACTOR, first.id))
    for done in (first, again):
        assert (done.state, done.code) == ("rejected", "snapshots_full")
        assert done.can_skip_snapshot
    sweep.check_clusters()
    assert Cluster.objects.get().to_spec() == before
    assert queries.cluster_page("a").verdict.state == "healthy"
    skipped = actions.retry_operation(ACTOR, again.id, snapshot=False)
    assert finish(skipped).state == "succeeded"


def test_a_failed_delete_keeps_the_data_of_removed_members(finish, world):
    finish(request("resize"))
    old_data = Cluster.objects.get().old_data
    assert old_data
    world.refuse("member_copy", code="snapshot_refused")
    operation = request("delete")
    assert finish(operation).state == "rejected"
    begun = operation.steps.exclude(started_at=None)
    assert [step.kind for step in begun] == ["check_removal", "copy_first"]
    assert Cluster.objects.get().old_data == old_data


def test_only_a_safety_snapshot_can_be_skipped(finish, settings):
    settings.PANEL_SNAPSHOTS_GB = 0
    done = finish(actions.take_snapshot(ACTOR, "a"))
    assert not done.can_skip_snapshot
    with pytest.raises(ConflictError, match="did not stop at a safety snapshot"):
        actions.retry_operation(ACTOR, done.id, snapshot=False)


def test_page_offers_to_continue_without_a_snapshot(finish, settings, admin_client):
    settings.PANEL_SNAPSHOTS_GB = 0
    page = admin_client.get(f"/operations/{finish(request('delete')).id}/")
    link = "/clusters/a/delete/?snapshot=off"
    assert link in page.text
    assert not admin_client.get(link).context["form"]["snapshot"].value()
    path = f"/operations/{finish(request('upgrade')).id}/"
    assert "Continue without a snapshot" in admin_client.get(path).text
    admin_client.post(f"{path}retry/", {"snapshot": "off"})
    assert finish(Operation.objects.get(state="queued")).state == "succeeded"


def test_a_delete_during_a_create_does_not_skip_its_snapshot(
    create, finish, admin_client
):
    creating = create("b")
    assert admin_client.get("/clusters/b/delete/").context["form"]["snapshot"].value()
    with pytest.raises(ConflictError, match="being created"):
        actions.delete_cluster(ACTOR, "b", confirm="b", snapshot=True)
    assert finish(creating).state == "succeeded"
