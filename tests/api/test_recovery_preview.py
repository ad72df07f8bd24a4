"""Dry runs of a recovery and of a replacement on another host."""

import pytest

from clusters.actions.backups import restore
from clusters.core.health.lost_data import DATA_REMOVED
from clusters.models import Observation, Operation
from tests.support import builders
from tests.support.backups.stored_snapshots import store_snapshot

RECOVER = "/clusters/a/recover/"


@pytest.fixture
def cluster(db):
    """Create a healthy cluster on the hosts m1 to m3, and the free host m4."""
    hosts = [builders.host_row(f"m{number}") for number in range(1, 5)]
    for number, host in enumerate(hosts, 1):
        host.address, host.advertise_address = f"tcp://m{number}", f"10.0.0.{number}"
        host.save()
    row = builders.cluster_row("a", host=hosts[0])
    for member, host in zip(row.members.all(), hosts, strict=False):
        member.host, member.published_address = host, host.advertise_address
        member.save()
    Observation.keep("healthy", {}, cluster=row)
    return builders.record_observations(row)


@pytest.fixture
def lost(cluster):
    first, *others = cluster.members.all()
    Observation.keep("started", {"serves": False, "id": "1"}, member=first)
    for member in others:
        Observation.keep("unreachable", {"serves": False}, member=member)
        facts = builders.facts(usable=False).as_json()
        Observation.keep("unusable", facts, host=member.host)


def test_a_dry_run_shows_the_recovery_and_changes_nothing(api, lost):
    plan = api.post(f"{RECOVER}?dry_run=true").json()
    assert [(m["is_available"], m["new_host"]) for m in plan["members"]] == [
        (True, ""),
        (False, "m4"),
        (False, "m1"),
    ]
    assert plan["members"][1]["endpoint"] == "10.0.0.4:20001"
    assert (plan["unreachable_hosts"], list(plan["errors"])) == (["m2", "m3"], ["name"])
    (warning,) = plan["errors"]["name"]
    assert (warning["code"], warning["can_accept"]) == ("superseded_may_serve", True)
    assert "may still form a quorum" in plan["risk"]
    assert not Operation.objects.exists()
    body = {"confirm": "a", "shown": plan["fingerprint"]}
    assert api.post(RECOVER, body).json()["code"] == "superseded_may_serve"
    body["accept"] = ["superseded_may_serve"]
    assert api.post(RECOVER, body | {"shown": "etcd2"}).status_code == 409
    assert api.post(RECOVER, body).status_code == 202


def test_a_dry_run_lists_the_errors_of_a_recovery(api, lost):
    plan = api.post(f"{RECOVER}?dry_run=true", {"hosts": ["m9"]}).json()
    assert [error["code"] for error in plan["errors"]["hosts"]] == ["host_unknown"]
    assert "confirm" in api.post(RECOVER, {}).json()["errors"]


def observe_removed_data(cluster, **facts):
    """Leave one intact member, and two that still run on deleted files."""
    first, *others = cluster.members.all()
    Observation.keep("started", {"serves": False, "id": "1"}, member=first)
    for member in others:
        removed = {"serves": False, "cause": DATA_REMOVED, **facts}
        Observation.keep("unreachable", removed, member=member)


def test_silent_members_whose_data_was_removed_do_not_block_a_recovery(api, cluster):
    observe_removed_data(cluster)
    plan = api.post(f"{RECOVER}?dry_run=true").json()
    assert [m["is_available"] for m in plan["members"]] == [True, False, False]
    assert plan["errors"] == {}
    assert api.post(RECOVER, {"confirm": "a"}).status_code == 202
    assert Operation.objects.get().request["found"]["gone"] == ["etcd2", "etcd3"]


def test_members_whose_data_was_removed_are_available_while_they_answer(api, cluster):
    observe_removed_data(cluster, id="2")
    plan = api.post(f"{RECOVER}?dry_run=true").json()
    assert [m["is_available"] for m in plan["members"]] == [True] * 3


def test_a_replacement_takes_a_host(api, cluster):
    path = "/clusters/a/members/etcd2/replace/"
    plan = api.post(f"{path}?dry_run=true", {"host": "m4"}).json()
    assert (plan["old_endpoint"], plan["endpoint"]) == (
        "10.0.0.2:20001",
        "10.0.0.4:20001",
    )
    crowded = api.post(f"{path}?dry_run=true", {"host": "m1"}).json()
    assert (plan["risk"], "Losing m1 (etcd1, etcd2)" in crowded["risk"]) == ("", True)
    refused = api.post(path, {"host": "m9", "accept": ["member_not_lost"]}).json()
    assert refused["errors"]["host"][0]["code"] == "host_unknown"
    accepted = api.post(path, {"host": "m4", "accept": ["member_not_lost"]})
    assert accepted.status_code == 202
    assert Operation.objects.get().request["places"]["etcd2"]["host"] == "m4"


@pytest.mark.usefixtures("lost")
@pytest.mark.parametrize("stored", [9, 10])
def test_a_survivor_gives_the_number_of_keys_unless_stored_data_is_ahead(
    api, cluster, monkeypatch, settings, tmp_path, stored
):
    facts = {"serves": False, "id": "1", "revision": 9}
    Observation.keep("started", facts, member=cluster.members.first())
    settings.PANEL_HOME, own = tmp_path, {"cluster_id": cluster.etcd_id}
    store_snapshot(tmp_path, cluster_uuid=str(cluster.pk), revision=stored, **own)
    monkeypatch.setattr(
        restore, "request_briefly", lambda *_, member: {"etcd1": 413}[member]
    )

    plan = api.post(f"{RECOVER}?dry_run=true").json()

    afterwards = 413 if stored == 9 else None
    assert (plan["survivor_keys"], plan["keys_afterwards"]) == (413, afterwards)
    assert "413" in str(restore.preview_listed_recovery("a").key_counts)
