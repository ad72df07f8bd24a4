"""Dry runs of a restore in place and of a recovery, as commands and in REST."""

import pytest
from django.contrib.auth.models import User

from clusters import actions
from clusters.actions.accounts.users import set_viewer
from clusters.engine import sweep
from clusters.models import Operation, Snapshot
from clusters.queries.backups import dry_runs
from tests.api.conftest import ApiClient
from tests.engine.backups.test_restore import lose_members, write_keys

IN_PLACE = ("restore_cluster", "a", "--in-place")
ACCEPT = {"accept": ["empties_cluster"]}


@pytest.fixture
def read_only_api(db):
    User.objects.create_user("ann")
    return ApiClient(actions.create_token("ann", "test", read_only=True))


@pytest.fixture(autouse=True)
def _snapshot_and_later_writes(create, worker, manage, world, settings, tmp_path):
    settings.PANEL_HOME = tmp_path / "home"
    assert create("--wait").code == 0
    assert manage("snapshot_cluster", "a", "--wait").code == 0
    write_keys(world, "a", 5)
    sweep.check_clusters()


def steps_of(kind):
    steps = Operation.objects.get(kind=kind).steps.order_by("seq")
    return list(steps.values("kind", "target"))


def planned(answer):
    return [{"kind": s["kind"], "target": s["target"]} for s in answer["steps"]]


def test_a_restore_runs_the_steps_of_its_dry_run(manage, read_only_api):
    shown = manage(*IN_PLACE, "--dry-run")
    plan = manage(*IN_PLACE, "--dry-run", "--json").json()
    path = f"/snapshots/{Snapshot.objects.get().pk}/restore/?dry_run=true"
    answer = read_only_api.post(path, {"in_place": True} | ACCEPT).json()

    assert (shown.code, shown.err) == (0, "")
    assert "To accept this, add: --accept empties_cluster" in shown.out
    assert "at the last health check: 5." in shown.out
    assert ". Restore the data of etcd1\n" in shown.out
    assert (answer["lost_revisions"], answer["errors"]) == (5, {})
    assert answer["steps"] == plan["steps"]
    assert not Operation.objects.filter(kind="restore").exists()
    confirmed = (*IN_PLACE, "--confirm", "a", "--wait")
    assert manage(*confirmed).code == 2
    assert manage(*confirmed, "--accept", "empties_cluster").code == 0
    assert planned(plan) == steps_of("restore")


@pytest.mark.parametrize(
    ("path", "body"),
    [("snapshots", {}), ("restore", {"in_place": True}), ("restore", {"name": "b"})],
)
def test_a_viewer_previews_a_moment_but_cannot_restore_it(path, body):
    set_viewer(User.objects.create_user("vic"), viewer=True)
    api = ApiClient(actions.create_token("vic", "test"))
    path = f"/clusters/a/{path}/"
    body = {"revision": Snapshot.objects.get().revision, **body}
    if "in_place" in body:
        refused = api.post(f"{path}?dry_run=true", body)
        assert "empties_cluster" in str(refused.json()["errors"])
        body |= ACCEPT
    answer = api.post(f"{path}?dry_run=true", body)
    assert (answer.status_code, answer.json().get("revision")) == (
        200,
        body["revision"],
    )
    confirm = {"confirm": "a"} if "in_place" in body else {}
    assert api.post(path, body | confirm).status_code == 403


def test_a_raised_revision_is_not_counted_as_lost_writes(manage, monkeypatch):
    monkeypatch.setattr(dry_runs, "MARGIN", 5)  # the writes since the snapshot

    plan = manage(*IN_PLACE, "--dry-run", "--json")

    assert plan.json()["lost_revisions"] is None


def test_a_dry_run_reports_what_would_refuse_the_restore(manage):
    row = Snapshot.objects.get()
    Snapshot.objects.update(manifest=row.manifest | {"size": 1 << 40})
    warned = manage(*IN_PLACE, "--dry-run")
    assert (warned.code, "exceeds_quota: " in warned.out) == (0, True)
    accepted = manage(*IN_PLACE, "--dry-run", "--accept", "exceeds_quota")
    assert "exceeds_quota" not in accepted.out

    Snapshot.objects.update(manifest=row.manifest | {"etcd_version": "3.99.0"})
    refused = manage(*IN_PLACE, "--dry-run", "--json")
    assert (refused.code, refused.json()["steps"]) == (2, [])
    assert refused.json()["problems"][0]["code"] == "snapshot_newer"


def test_a_recovery_runs_the_steps_of_its_dry_run(manage, world, read_only_api):
    lose_members(world, "etcd1", "etcd2")

    plan = manage("recover_cluster", "a", "--dry-run", "--json").json()
    answer = read_only_api.post("/clusters/a/recover/?dry_run=true").json()

    assert answer["steps"] == plan["steps"]
    assert manage("recover_cluster", "a", "--confirm", "a", "--wait").code == 0
    # Members whose instance is already gone need no step that removes it.
    assert [step for step in planned(plan) if step["kind"] != "remove_member"] == [
        step for step in steps_of("recover") if step["kind"] != "remove_member"
    ]


def test_the_dry_run_of_a_moment_lists_its_errors_as_the_others_do(read_only_api):
    row = Snapshot.objects.get()
    Snapshot.objects.update(manifest=row.manifest | {"size": 1 << 40})
    path = "/clusters/a/restore/?dry_run=true"
    body = {"in_place": True, "revision": row.revision}

    def read_codes(**more):
        answer = read_only_api.post(path, body | more)
        assert answer.status_code == 200
        return {one["code"] for own in answer.json()["errors"].values() for one in own}

    assert "exceeds_quota" in (codes := read_codes())
    assert read_codes(accept=sorted(codes)) == set()
