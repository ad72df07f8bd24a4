"""Snapshots of an external cluster in the pages, REST and on the command line."""

import io
from datetime import timedelta

import pytest
from django.core.management import call_command
from django.urls import reverse
from django.utils import timezone

from clusters.core.errors import SpecError
from clusters.core.external.members import ExternalMember
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.snapshots import describe_source
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.reconfiguration.options import QUOTA
from clusters.models import Cluster, ExternalCluster, Observation, Operation, Snapshot
from clusters.models.backups.snapshot_capacity import get_capped_clusters
from clusters.queries.backups.restore_commands import restore_commands
from clusters.queries.backups.restore_request import default_request
from clusters.queries.lookup import find_snapshot_to_restore
from tests.support import builders
from tests.support.backups.stored_snapshots import store_snapshot

MEMBER = ExternalMember(id="1f", name="<b>a</b>", peer_urls=("http://old:2380",))


@pytest.fixture
def row(db, settings, tmp_path):
    """Return a snapshot of `prod`, whose member has since got another peer URL."""
    settings.PANEL_HOME = tmp_path
    cluster = Cluster.objects.create(
        name="prod", size=1, version="3.6.5", host_kind="external", etcd_id="1"
    )
    listed = [MEMBER.as_json() | {"peer_urls": ["http://new:2380"]}]
    connection = ExternalCluster(cluster=cluster, listed_members=listed)
    connection.set_settings(ConnectionSettings(endpoints=("http://127.0.0.1:1",)))
    connection.save()
    return store_snapshot(
        tmp_path,
        cluster="prod",
        cluster_uuid=str(cluster.pk),
        etcd_version="3.6.5",
        create={"size": 1},
        external=describe_source([MEMBER]),
    )


def test_restore_page_leads_to_the_commands_for_the_current_members(admin_client, row):
    path = f"/snapshots/{row.pk}/restore-commands/"
    page = admin_client.get(f"/snapshots/{row.pk}/restore/?goal=back").text
    assert path in page
    assert 'value="in_place"' not in page
    page = admin_client.get(path, {"installer": "debian"}).text
    assert "data=/var/lib/etcd/default" in page
    assert "&lt;b&gt;a&lt;/b&gt;=http://new:2380" in page
    assert MEMBER.name not in page
    refused = admin_client.get(path, {"data_dir": "etcd"})
    assert refused.status_code >= 400
    assert "absolute path" in refused.text


def test_commands_of_a_disconnected_cluster_come_from_the_manifest(admin_client, row):
    Cluster.objects.all().delete()
    assert "disconnected" in admin_client.get("/snapshots/").text
    out = io.StringIO()
    call_command("show_restore_commands", "prod", "--installer=kubeadm", stdout=out)
    assert "=http://old:2380" in out.getvalue()
    assert "cluster accept-id" not in out.getvalue()


def test_refusals_point_to_the_commands(admin_client, row):
    body = {"confirm": "prod"}
    for path, more, verb in (
        (f"snapshots/{row.pk}/restore", {"in_place": True}, "restore"),
        ("clusters/prod/recover", {}, "repair"),
        ("clusters/prod/members/a/replace", {}, "repair"),
    ):
        answer = admin_client.post(f"/api/v1/{path}/", body | more, "application/json")
        assert answer.json()["code"] == "cluster_not_managed"
        assert f"cluster {verb}-commands" in answer.json()["advice"]


def test_backups_tab_says_that_no_host_can_verify(admin_client, row):
    page = admin_client.get("/clusters/prod/backups/").text
    assert "no usable host has or can download etcd 3.6" in page
    assert "same machine as the members" not in page


def test_large_snapshot_gets_a_quota_that_it_fits(row):
    Snapshot.objects.update(size=5 * 1024**3)
    row.refresh_from_db()
    assert default_request(row).options[QUOTA] == 8 * 1024**3


def test_commands_warn_if_another_cluster_has_the_name_now(row):
    assert "earlier cluster" not in " ".join(restore_commands(row.pk).notes)
    Cluster.objects.all().delete()
    other = Cluster.objects.create(name="prod", size=1, host_kind="external")
    ExternalCluster.objects.create(cluster=other)
    assert "earlier cluster named prod" in restore_commands(row.pk).notes[0]


def test_deleting_a_managed_namesake_does_not_expose_snapshots_to_the_cap(row):
    Cluster.objects.all().delete()
    managed = Cluster.objects.create(name="prod", size=1)
    Operation.open_for(managed, "delete", {}, via="form")
    Operation.objects.update(state="succeeded", finished_at=timezone.now())
    Snapshot.objects.update(taken_at=timezone.now() - timedelta(days=1))
    managed.delete()
    assert row.cluster_uuid not in get_capped_clusters()


def test_undo_does_not_advise_another_restore(admin_client, row):
    path = "/api/v1/clusters/prod/undo-restore/"
    answer = admin_client.post(path, {"confirm": "prod"}, "application/json").json()
    assert answer["code"] == "cluster_not_managed"
    assert "cluster restore-commands" not in answer["advice"]


def test_adding_an_unencrypted_destination_names_the_cluster(
    admin_client, row, monkeypatch, tmp_path
):
    warning = "external clusters, with all their keys and secrets: prod."
    assert warning in admin_client.get(reverse("place_new")).text
    monkeypatch.setattr("clusters.management.destinations.SYNC_TIMEOUT_SECONDS", 0)
    errors = io.StringIO()
    folder = str(tmp_path / "nas")
    call_command(
        "add_destination",
        "nas",
        folder,
        "--no-encryption",
        stdout=io.StringIO(),
        stderr=errors,
    )
    assert warning in errors.getvalue()


def test_a_name_does_not_select_a_snapshot_of_data_that_went_back(row, tmp_path):
    def at(minutes):
        return row.taken_at + timedelta(minutes=minutes)

    empty = store_snapshot(
        tmp_path,
        b"no keys",
        cluster="prod",
        cluster_uuid=row.cluster_uuid,
        external=row.manifest["external"],
        revision=1,
        taken_at=f"{at(2):%Y-%m-%dT%H:%M:%SZ}",
    )
    assert find_snapshot_to_restore("prod") == empty.pk
    seen = RevisionWatermark(revision=9, seen_at=at(1).isoformat())
    facts = seen.advance(1, at(3).isoformat()).as_facts()
    Observation.keep("degraded", facts, cluster=Cluster.objects.get())
    with pytest.raises(SpecError) as raised:
        find_snapshot_to_restore("prod")
    assert f"before that is {str(row.pk)[:8]}" in str(raised.value.problems[0].text)
    assert find_snapshot_to_restore(str(empty.pk)) == empty.pk
    assert str(row.pk)[:8] in restore_commands(empty.pk).notes[0]
    assert "lost data" not in restore_commands(row.pk).notes[0]


def test_the_list_marks_the_snapshots_of_a_disconnected_cluster(row):
    Cluster.objects.all().delete()
    out = io.StringIO()
    call_command("list_snapshots", stdout=out)
    assert out.getvalue().rstrip().endswith("  cluster disconnected")


def test_restore_as_new_notes_later_writes_and_refuses_nothing(admin_client, row):
    builders.host_row()
    path = f"/snapshots/{row.pk}/restore/"
    assert "does not get later writes to prod" in admin_client.get(path).text
    assert admin_client.post(path, {"name": "copy-1", "way": "new"}).status_code == 302
    for url in (f"/api/v1{path}?dry_run=true", f"/api/v1{path}"):
        answer = admin_client.post(url, {"name": "copy-2"}, "application/json").json()
        assert "writes_left_behind" in [each["code"] for each in answer["warnings"]]
    Cluster.objects.filter(name="prod").delete()
    assert "later writes" not in admin_client.get(path).text


def test_after_a_reset_the_restore_page_asks_for_a_history(visitor, row, tmp_path):
    later = row.taken_at + timedelta(minutes=2)
    store_snapshot(
        tmp_path,
        cluster="prod",
        cluster_uuid=row.cluster_uuid,
        external=row.manifest["external"],
        revision=1,
        keys=2000,
        taken_at=f"{later:%Y-%m-%dT%H:%M:%SZ}",
    )
    seen_at = (later - timedelta(minutes=1)).isoformat()
    fell = RevisionWatermark(revision=9, seen_at=seen_at).advance(1, later.isoformat())
    Observation.keep("degraded", fell.as_facts(), cluster=Cluster.objects.get())

    page = visitor.get("/clusters/prod/restore/")

    after, before = page.root.one("ul", id="histories").all("li")
    assert "After the reset." in after.text
    assert "Keys in that snapshot: 2,000." in after.text
    assert "Before the reset." in before.text
    assert "by the ID of its snapshot" not in page.text
