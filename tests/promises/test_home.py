"""A home from an earlier release opens intact, with its members, even after a move."""

import json

import pytest

from tests.promises.home import (
    RECORDED_PATH,
    describe_home,
    etcdctl,
    instances,
)
from tests.promises.opening import homes_with
from tests.scenarios.data_loss import lose_process, may_be_replaced
from tests.scenarios.panels import find_member_processes, is_healthy
from tests.up.panels import until

HOMES = homes_with("clusters")


@pytest.fixture(scope="module")
def left(opened):
    """Return the REST responses recorded with the home."""
    return opened.recorded


@pytest.fixture(scope="module")
def repaired(opened, left):
    """Wait until the panel has restarted all members that it may repair."""
    for name, cluster in left["clusters"].items():
        if not cluster["hands_off"]:
            opened.await_check(name, is_healthy)
    return opened


def test_clusters_tokens_and_history_are_preserved(repaired, left):
    today = describe_home(repaired)

    assert today["clusters"] == left["clusters"]
    assert today["tokens"] == left["tokens"]
    # Scheduled snapshots and test restores leave the history after ten minutes.
    lasting = {
        pk: operation
        for pk, operation in left["operations"].items()
        if not {"snapshot_due", "prove_due"}
        & {line[-1] for line in operation["events"]}
    }
    assert lasting.items() <= today["operations"].items()


def test_same_members_restart_with_their_data(repaired, left):
    assert describe_home(repaired)["instances"] == left["instances"]
    endpoints = ",".join(left["clusters"]["shop"]["endpoints"])
    listed = json.loads(etcdctl(endpoints, "member", "list", "-w", "json"))["members"]
    members = {member["name"]: f"{member['ID']:x}" for member in listed}
    assert members == left["clusters"]["shop"]["members"]
    for key, value in left["keys"].items():
        assert etcdctl(endpoints, "get", "--print-value-only", key) == f"{value}\n"


def test_nothing_is_created_at_the_old_path(repaired):
    assert not RECORDED_PATH.exists()
    lines = [
        " ".join(member.cmdline()) for member in find_member_processes(repaired.panel)
    ]
    assert lines
    assert not [line for line in lines if f"{RECORDED_PATH}/" in line]


def test_members_keep_their_options(repaired, left):
    running = [member.cmdline() for member in find_member_processes(repaired.panel)]
    shop = [line for line in running if "--heartbeat-interval=150" in line]
    assert len(shop) == len(left["clusters"]["shop"]["members"])


def test_cluster_with_paused_repair_is_left_alone(repaired):
    """This holds even after the other clusters were repaired."""
    assert repaired.await_check("watched")["verdict"]["state"] == "no_quorum"
    lines = [
        " ".join(member.cmdline()) for member in find_member_processes(repaired.panel)
    ]
    assert lines
    assert not [line for line in lines if "watched" in line]


def test_member_that_loses_its_data_is_replaced(repaired, left):
    """Runs late because it changes the home. No other member may be touched."""
    shop, before = left["clusters"]["shop"], instances(repaired.panel)
    lose_process(repaired.panel, "shop", "etcd2")
    until(lambda: may_be_replaced(repaired, "shop", "etcd2"))
    status, answer = repaired.ask("POST", "/clusters/shop/members/etcd2/replace/")
    assert status == 202, answer
    repaired.succeeded(answer["operation"])
    repaired.await_check("shop", is_healthy)
    today = instances(repaired.panel)
    changed = {name for name in today if today[name] != before.get(name)}
    assert changed == {"shop-etcd2"}
    members = {row["name"]: row["id"] for row in repaired.members("shop")}
    assert members["etcd2"] != shop["members"]["etcd2"]
    endpoint = next(
        r["endpoint"] for r in repaired.members("shop") if r["name"] == "etcd2"
    )
    for key, value in left["keys"].items():
        assert etcdctl(endpoint, "get", "--print-value-only", key) == f"{value}\n"


def test_recorded_cluster_grows_and_shrinks(repaired, left):
    """Runs last because it changes the cluster's members."""
    for size in (5, 3):
        status, answer = repaired.ask("POST", "/clusters/shop/resize/", {"size": size})
        assert status == 202, answer
        repaired.succeeded(answer["operation"])
        repaired.await_check("shop", is_healthy)
    endpoint = repaired.members("shop")[0]["endpoint"]
    for key, value in left["keys"].items():
        assert etcdctl(endpoint, "get", "--print-value-only", key) == f"{value}\n"
