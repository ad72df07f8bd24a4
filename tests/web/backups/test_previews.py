"""Restores, undos and recoveries lead with the keys, and meet the same guards."""

from argparse import Namespace
from unittest.mock import Mock

import pytest
from django.contrib.auth.models import User
from django.utils import timezone

from clusters import actions
from clusters.actions import key_counts
from clusters.actions.backups import deleted_keys, point_in_time, restore_dry_run
from clusters.core.auth.restore import RESTART_PASSWORD_CLIENTS
from clusters.core.backups.revisions import MARGIN
from clusters.core.errors import field_error
from clusters.core.health.revision_times import RevisionTimes, Sighting
from clusters.core.keyspace.results import PrefixCount
from clusters.core.keyspace.revisions import Revisions
from clusters.core.keyspace.undo import DeleteView, FoundDeletes
from clusters.core.text import NOTHING
from clusters.engine.operations.client_advice import advise_clients
from clusters.management.commands import restore_keys
from clusters.models import (
    Cluster,
    ClusterMigration,
    Observation,
    Operation,
    RevisionTime,
)
from clusters.queries.backups.dry_runs import in_place_preview
from tests.api.conftest import ApiClient
from tests.management import conftest as commands
from tests.support import builders
from tests.support.backups.stored_snapshots import store_snapshot

manage = commands.manage
UNDO = "/clusters/a/undo-restore/"
IN_PLACE = {"way": "in_place", "confirm": "a", "revision_shown": "1"}
LEAD = "413 keys now, 0 afterwards."


class History:
    """The snapshots and restores of the cluster `a`, whose first snapshot is empty."""

    def __init__(self, home):
        self.home, self.cluster, self.minute = home, builders.cluster_row("a"), 0
        self.empty = self.snapshot(1, keys=0)

    def snapshot(self, revision, keys=5, **known):
        self.minute += 1
        return store_snapshot(
            self.home,
            **{"cluster_uuid": str(self.cluster.pk), **known},
            taken_at=f"2026-12-18T14:{self.minute:02}:00Z",
            etcd_version=self.cluster.version,
            revision=revision,
            keys=keys,
        )

    def commit(self, restored, replaced, bumps, **request):
        """Record a restore after which the revision is `bumps` times the margin."""
        operation = builders.operation_row("a", "restore", request=request)
        result = {"snapshot": restored.key, "highest_revision": bumps * MARGIN}
        operation.steps.create(
            seq=0, kind="keep_data", state="succeeded", result=result
        )
        builders.end(operation)
        earlier = {
            "spec": self.cluster.to_spec().as_json(),
            "since": timezone.now().isoformat(),
            "snapshot": replaced.key,
        }
        Cluster.objects.filter(name="a").update(earlier=earlier)
        return operation

    def cut_over(self, **request):
        self.copied = self.snapshot(500, cluster="old", cluster_uuid="0d5b8a52")
        ClusterMigration.objects.create(source_name="old", target=self.cluster)
        return self.commit(self.copied, self.empty, 1, migration="old", **request)

    def guards(self, row):
        found = in_place_preview(self.cluster, row, 0).problems
        guards = [problem for problem in found if problem.code != "newer_data"]
        assert all(problem.can_accept for problem in found)
        assert all(problem.needs_acceptance for problem in guards)
        return {problem.code for problem in guards}


@pytest.fixture
def history(settings, tmp_path, docker, monkeypatch):
    settings.PANEL_HOME = tmp_path
    count = PrefixCount(prefix="", count=413, revision=9, keys=())
    monkeypatch.setattr(key_counts, "request_briefly", lambda *_, **__: count)
    return History(tmp_path)


@pytest.fixture
def api(db):
    User.objects.create_user("bob")
    return ApiClient(actions.create_token("bob", "test"))


def checkboxes(page):
    return [box["value"] for box in page.root.all("input", name="accept")]


def test_a_page_asks_to_accept_a_restore_that_empties_the_cluster(history, visitor):
    path = f"/snapshots/{history.empty.pk}/restore/"
    page = visitor.get(path)
    assert LEAD in page.text
    assert "The new cluster gets 0 keys." in visitor.get(path, goal="copy").text
    assert checkboxes(page) == ["empties_cluster"]
    refused = visitor.post(path, IN_PLACE, shown_warning="empties_cluster")
    assert "Accept each warning to continue." in refused.root.id("bounce").text
    assert visitor.post(path, IN_PLACE, accept="empties_cluster").redirect_url


def test_a_moment_leads_with_the_keys_too(history, visitor):
    page = visitor.get("/clusters/a/restore/?revision=1&where=same")
    assert page.root.id("preview").parent.text.startswith(LEAD)
    assert checkboxes(page) == ["empties_cluster"]


def test_a_count_that_fails_is_unknown(history, visitor, monkeypatch):
    monkeypatch.setattr(key_counts, "request_briefly", lambda *_, **__: None)
    page = visitor.get(f"/snapshots/{history.empty.pk}/restore/")
    assert "The current number of keys is unknown; 0 afterwards." in page.text
    assert checkboxes(page) == ["empties_cluster"]


def test_every_dry_run_has_both_numbers_and_needs_acceptance(history, api):
    history.commit(history.snapshot(2), history.empty, 1)
    empty, accept = str(history.empty.pk), {"accept": ["empties_cluster"]}
    for path, body in (
        (f"/snapshots/{empty}/restore/", {"in_place": True}),
        ("/clusters/a/restore/", {"in_place": True, "revision": 1, "snapshot": empty}),
        (UNDO, {}),
    ):
        errors = api.post(f"{path}?dry_run=true", body).json()["errors"]
        codes = [one["code"] for field in errors.values() for one in field]
        assert codes == ["empties_cluster"], path
        answer = api.post(f"{path}?dry_run=true", body | accept).json()
        assert (answer["keys_now"], answer["keys_afterwards"]) == (413, 0), path
        assert not answer.get("errors")
    assert api.post(UNDO, {"confirm": "a"}).json()["code"] == "empties_cluster"
    assert api.post(UNDO, {"confirm": "a"} | accept).status_code == 202


@pytest.mark.parametrize("how", [["--dry-run"], ["--confirm", "a"]])
@pytest.mark.parametrize("way", ["snapshot", "moment", "undo"])
def test_every_command_begins_with_the_keys(history, manage, way, how):
    history.commit(history.snapshot(2), history.empty, 1)
    restore = ("restore_cluster", str(history.empty.pk), "--in-place")
    command = {
        "snapshot": restore,
        "moment": (*restore, "--at-revision", "1"),
        "undo": ("undo_restore", "a"),
    }[way]
    warned = manage(*command, *how)
    code, report = (0, warned.out) if "--dry-run" in how else (2, warned.err)
    assert (warned.code, warned.out.partition("\n")[0]) == (code, LEAD)
    assert "--accept empties_cluster" in report
    command += ("--accept", "empties_cluster")
    done = manage(*command, *how)
    assert (done.code, done.out.partition("\n")[0]) == (0, LEAD)
    assert ("only selects" in done.err) == (way == "moment")
    Operation.objects.filter(finished_at=None).delete()
    answer = manage(*command, *how, "--json").json()
    assert (answer["keys_now"], answer["keys_afterwards"]) == (413, 0)


@pytest.mark.parametrize(
    ("ports", "code"), [([2379], "undo_of_migration"), ([], "undoes_cut_over")]
)
def test_data_from_before_a_cut_over_meets_the_guard_of_its_undo(history, ports, code):
    history.cut_over(client_ports=ports)
    after = history.snapshot(MARGIN + 5)
    assert (history.guards(history.empty), history.guards(after)) == ({code}, set())

    history.commit(after, history.snapshot(MARGIN + 9), 2)
    assert (history.guards(history.empty), history.guards(after)) == ({code}, set())


def test_the_guard_follows_the_data_through_an_undo_and_a_redo(history):
    history.cut_over()
    migrated = history.snapshot(MARGIN + 5)
    history.commit(history.empty, migrated, 2, undo=True)
    undone = history.snapshot(2 * MARGIN + 1)
    assert history.guards(undone) == history.guards(history.empty) == set()
    assert history.guards(migrated) == {"redoes_cut_over"}

    history.commit(migrated, undone, 3, undo=True)
    assert history.guards(undone) == {"undoes_cut_over"}
    assert history.guards(migrated) == set()


def test_the_guard_stays_after_a_recovery_from_the_cut_overs_snapshot(history):
    history.cut_over()
    history.commit(history.copied, history.empty, 2)
    assert history.guards(history.snapshot(2 * MARGIN + 1)) == set()
    assert history.guards(history.empty) == {"undoes_cut_over"}


def test_a_refused_undo_is_not_offered_and_has_no_form(history, visitor, manage):
    history.cut_over(client_ports=[2379])
    for path in ("/clusters/a/", "/clusters/a/backups/"):
        assert UNDO not in visitor.get(path).html
    page = visitor.get(UNDO)
    assert page.root.one("h1").text == "The restore of a cannot be undone"
    assert "cluster delete a --snapshot" in page.root.id("refused").text
    assert (checkboxes(page), "id_confirm" in page.html) == ([], False)
    assert manage("undo_restore", "a", "--dry-run").code == 2

    ClusterMigration.objects.all().delete()
    reason = visitor.get(UNDO).root.id("refused").text
    assert ("The migration has ended." in reason, "delete" in reason) == (True, False)


def test_a_redo_says_which_warnings_changed_and_is_marked(history, visitor):
    history.cut_over()
    history.commit(history.empty, history.snapshot(MARGIN + 5), 2, undo=True)
    form = {"confirm": "a", "revision_shown": "1"}
    seen = {"shown_warning": "empties_cluster", "accept": "empties_cluster"}
    page = visitor.post(UNDO, form | seen)
    notice = page.root.id("bounce").text
    assert "New: This redoes the cut-over from old." in notice
    assert "No longer applies: the cluster has no keys afterwards" in notice
    assert page.root.id("id_confirm")["value"] == "a"
    assert visitor.post(UNDO, form, accept="redoes_cut_over").redirect_url
    assert Operation.objects.get(finished_at=None).request["redo"] is True


@pytest.mark.parametrize("is_moment", [False, True])
def test_a_page_checks_the_cluster_before_it_warns(
    history, visitor, monkeypatch, is_moment
):
    def check(_name):
        cluster = Cluster.objects.get()
        Observation.keep("healthy", {"authentication": True}, cluster=cluster)

    Observation.keep("healthy", {"authentication": False}, cluster=history.cluster)
    for module in (restore_dry_run, point_in_time):
        monkeypatch.setattr(module, "refresh_observation", check)
    path = "/clusters/a" if is_moment else f"/snapshots/{history.empty.pk}"
    page = visitor.get(f"{path}/restore/?where=same")
    assert "disables_authentication" in checkboxes(page)


def test_a_page_reads_the_users_before_it_compares_them(history, visitor, monkeypatch):
    row, asked = history.snapshot(2, authentication=True), []
    monkeypatch.setattr(restore_dry_run, "refresh_users", lambda *a: asked.append(a[2]))
    history.commit(history.empty, row, 1)
    for path in (
        f"/snapshots/{row.pk}/restore/",
        "/clusters/a/restore/?revision=2&where=same",
        UNDO,
    ):
        assert str(RESTART_PASSWORD_CLIENTS) in visitor.get(path).text
        assert asked.pop() == row


@pytest.mark.parametrize("state", ["succeeded", "failed"])
@pytest.mark.parametrize("is_on", [True, False])
def test_the_result_names_password_clients_once_the_data_is_used(history, is_on, state):
    row = history.snapshot(2, authentication=is_on)
    operation = history.commit(row, history.empty, 1, migration="old")
    assert bool(advise_clients(operation, state)) == is_on
    operation.steps.all().delete()
    assert not advise_clients(operation, state)


def test_a_search_without_an_answer_does_not_deny_a_delete(
    history, visitor, monkeypatch
):
    monkeypatch.setattr(deleted_keys, "request_briefly", lambda *_, **__: None)
    for path in ("restore/?what=keys&prefix=/a/", "changes/?prefix=/a/"):
        page = visitor.get(f"/clusters/a/{path}")
        assert "did not finish" in page.root.id("search-incomplete").text
        assert "No delete" not in page.text


def test_the_deletes_in_etcd_are_those_of_the_chosen_period(
    history, visitor, monkeypatch
):
    asked, start = {}, 1_700_000_000  # 2023-11-14 22:13:20
    seen = (
        Sighting(
            lineage=start,
            etcd_id=history.cluster.etcd_id,
            revision=n,
            since=start + n,
            until=start + n,
        )
        for n in range(10, 60, 10)
    )
    times = RevisionTimes(list(seen))
    monkeypatch.setattr(RevisionTime, "read", lambda _: times)
    monkeypatch.setattr(
        deleted_keys, "request_briefly", lambda *_, **wanted: asked.update(wanted)
    )
    visitor.get(
        "/clusters/a/changes/?since=2023-11-14T22:13:45Z&until=2023-11-14T22:13:55Z"
    )
    assert (asked["after"], asked["until"]) == (20, 40)


def test_keys_that_no_snapshot_has_lead_to_the_moment_before_their_delete(
    history, manage, monkeypatch
):
    deleted = DeleteView(revisions=Revisions.parse("42"), keys=3, missing=3)
    found = FoundDeletes(deletes=[deleted], is_complete=True)

    def refuse(*_, **__):
        raise field_error("prefix", "no_such_key", NOTHING)

    monkeypatch.setattr(restore_keys, "find_deletes", lambda *_: found)
    monkeypatch.setattr(restore_keys, "preview_key_restore", refuse)
    done = manage("restore_keys", "a", "--prefix", "/app/")

    assert (done.code, "--undo-delete 42" in done.err) == (2, True)
    assert "older" not in done.err
    guarded = manage("restore_keys", "a", "--prefix=/app/", "--revision=7", "--dry-run")
    assert "--at-revision 7" in guarded.err


@pytest.mark.parametrize(
    ("revision", "hint"), [(40, "older"), (41, ""), (70, "after"), (100, "after")]
)
def test_only_the_moment_before_a_delete_needs_no_hint(monkeypatch, revision, hint):
    loop = DeleteView(revisions=Revisions.parse("42-100"), keys=59, missing=59)
    found = FoundDeletes(deletes=[loop], is_complete=True)
    monkeypatch.setattr(restore_keys, "find_deletes", lambda *_: found)
    command = Mock()

    args = Namespace(prefix="/app/", json=False)
    restore_keys.Command._point_to_delete(command, args, "a", revision)

    printed = [call.args[0] for call in command.print_error.call_args_list]
    assert [hint in line for line in printed] == ([True] if hint else [])
