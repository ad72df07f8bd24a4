"""Containers that somebody removes, empties or changes by hand."""

import pytest

from tests.faults.outside.asking import (
    SEEN_SECONDS,
    becomes,
    etcdctl,
    keep_hands_off,
    kinds,
    looked_at,
    made,
    page,
    statuses,
)
from tests.faults.outside.things import engine, lives, things_of
from tests.up.panels import until

pytestmark = pytest.mark.siblings


@pytest.mark.fault("F39")
def test_a_container_that_somebody_removed_comes_back_on_its_data(
    outside, name, record_property
):
    (member,) = made(outside, name)
    etcdctl(member["endpoint"], "put", "kept", "yes")
    with engine() as client:
        client.containers.get(f"{name}-etcd1").remove(force=True)
    until(lambda: kinds(outside, name) == ["repair", "create"], SEEN_SECONDS)
    until(lambda: statuses(outside, name) == ["started"], SEEN_SECONDS)
    (now,) = outside.members(name)
    assert now["id"] == member["id"]
    assert etcdctl(member["endpoint"], "get", "kept", "--print-value-only") == "yes"
    becomes(outside, name, "healthy")


@pytest.mark.fault("F39", "F48")
def test_members_whose_data_is_gone_are_lost_and_never_started_empty(outside, name):
    first, second, third = made(outside, name, size=3)
    etcdctl(third["endpoint"], "put", "kept", "yes")
    lose(name, first)
    until(lambda: statuses(outside, name)[0] == "lost", SEEN_SECONDS)
    (lost, *_) = outside.members(name)
    assert "data" in lost["why"], lost
    becomes(outside, name, "degraded")
    etcdctl(third["endpoint"], "put", "kept", "still")
    lose(name, second)
    until(lambda: statuses(outside, name)[:2] == ["lost", "lost"], SEEN_SECONDS)
    becomes(outside, name, "no_quorum")
    assert outside.members(name)[0]["advice"].startswith("Recover the cluster")
    before = lives(name)
    looked_at(outside, name)
    assert statuses(outside, name)[:2] == ["lost", "lost"]
    assert lives(name) == before
    assert list(before) == [f"{name}-{third['name']}"]
    assert set(things_of(name)) == {
        f"{name}-net",
        f"{name}-{third['name']}",
        f"{name}-{third['name']}-data",
    }
    assert kinds(outside, name) == ["create"]
    read = ("get", "kept", "--consistency=s", "--print-value-only")
    assert etcdctl(third["endpoint"], *read) == "still"
    verdict = page(outside, name)["verdict"]
    assert "1 of 3 members" in verdict["what"] or "0 of 3 members" in verdict["what"]
    assert verdict["do"]


def lose(name, member):
    with engine() as client:
        client.containers.get(f"{name}-{member['name']}").remove(force=True)
        client.volumes.get(f"{name}-{member['name']}-data").remove()


@pytest.mark.fault("F39")
def test_what_somebody_changed_is_told_as_a_plan_and_hands_off_leaves_it(outside, name):
    made(outside, name)
    keep_hands_off(outside, name, hands_off=True)
    with engine() as client:
        container = client.containers.get(f"{name}-etcd1")
        container.update(restart_policy={"Name": "no"})
        client.networks.get(f"{name}-net").disconnect(container)
        container.stop()
    until(lambda: statuses(outside, name) == ["unstarted"], SEEN_SECONDS)
    looked_at(outside, name, times=1)
    policy, network = page(outside, name)["drift"]
    assert policy.startswith("set the restart policy of etcd1: ")
    assert "“no”" in policy
    assert network.startswith("connect etcd1: ")
    assert f"{name}-net" in network
    assert kinds(outside, name) == ["create"]
    assert statuses(outside, name) == ["unstarted"]
    with engine() as client:
        container = client.containers.get(f"{name}-etcd1")
        assert container.status == "exited"
        assert container.attrs["HostConfig"]["RestartPolicy"]["Name"] == "no"
        client.networks.get(f"{name}-net").connect(container, aliases=["etcd1"])
    keep_hands_off(outside, name, hands_off=False)
    until(lambda: kinds(outside, name) == ["repair", "create"], SEEN_SECONDS)
    until(lambda: page(outside, name)["drift"] == [], SEEN_SECONDS)
    until(lambda: statuses(outside, name) == ["started"], SEEN_SECONDS)
