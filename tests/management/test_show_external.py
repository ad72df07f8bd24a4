"""cluster show and cluster list with an external cluster."""

from dataclasses import replace

from django.utils import timezone

from clusters.models import Destination
from tests.engine.external.surveys import answers_of, check_with


def test_show_names_the_endpoints_and_what_is_unknown(manage):
    check_with("k8s", answers_of(), user="backup", password="planted")
    out = manage("show_cluster", "k8s").out
    assert "k8s: healthy. The cluster has a quorum." in out
    assert "Endpoints: http://127.0.0.1:9" in out
    assert "quota unknown" in out
    assert "--user=backup member list" in out
    assert "planted" not in out + manage("show_cluster", "k8s", "--json").out


def test_list_marks_the_cluster_and_counts_only_the_members_seen(manage):
    check_with("k8s", answers_of())
    row = manage("list_clusters", "--check").out.splitlines()[1]
    assert row.split() == ["k8s", "healthy", "1+/7", "external"]


def test_a_full_single_member_is_not_called_healthy(manage):
    (one,) = answers_of(["m"])
    check_with("k8s", [replace(one, report=replace(one.report, alarms=("NOSPACE",)))])
    out = manage("show_cluster", "k8s").out
    assert "healthy" not in out
    assert "maintenance allow k8s, then etcdpanel cluster free-space k8s" in out
    assert "k8s has no snapshots yet" in manage("show_restore_commands", "k8s").err


def test_no_command_for_space_disarms_a_corrupt_alarm(manage):
    (one,) = answers_of(["m"])
    both = replace(one.report, alarms=("NOSPACE", "CORRUPT"), corrupt=(0,))
    check_with("k8s", [replace(one, report=both)])
    assert "Resolve the CORRUPT alarm first" in manage("show_cluster", "k8s").out
    assert 'alarm disarm"' not in manage("show_cluster", "k8s", "--json").out


def test_a_new_cluster_id_is_accepted_by_its_value(manage):
    (one,) = answers_of(["m"])
    check_with("k8s", [one])
    check_with("k8s", [replace(one, report=replace(one.report, cluster_id=0xABC))])
    assert "cluster accept-id k8s --cluster-id abc" in manage("show_cluster", "k8s").out


def test_defragmenting_an_affected_release_is_a_warning(manage):
    answers = answers_of(["a", "b", "c"], serving=3)
    old = [replace(a, report=replace(a.report, version="3.4.23")) for a in answers]
    check_with("k8s", old)
    manage("allow_maintenance", "k8s")
    out = manage("defragment_cluster", "k8s", "--dry-run").out
    assert "unsafe_defragmentation" in out
    assert "ON ONE HOST" not in out


def test_the_plan_says_that_a_single_member_pauses(manage):
    check_with("k8s", answers_of(["m"]))
    manage("allow_maintenance", "k8s")
    assert "serves no requests" in manage("free_space", "k8s", "--dry-run").out


def test_an_unknown_snapshot_names_only_a_destination_with_unreadable_files(manage, db):
    where, now = {"address": "s3://backups"}, timezone.now()
    Destination.objects.create(name="nas", where=where, listed_at=now)
    assert "nas" not in manage("show_restore_commands", "1f3a9c2e").err
    Destination.objects.update(unreadable_files=["a/b.json"])
    assert "nas has files" in manage("show_restore_commands", "1f3a9c2e").err
