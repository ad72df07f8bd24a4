"""The fake engine behaves like Docker, logs calls and injects faults."""

import subprocess
import sys
import threading
from pathlib import Path
from time import monotonic

import pytest

from clusters.core.errors import BackendError, Unavailable
from clusters.core.observed import RunState
from clusters.drivers.memory import MemoryDriver
from clusters.etcd.fake_connection import FakeConnection
from tests.drivers.conftest import fake_host
from tests.drivers.sites import Site, build_cluster_spec, by_address
from tests.up.panels import until

REPO = Path(__file__).resolve().parents[3]
ABSENT = "quay.io/coreos/etcd:v3.4.45"


@pytest.fixture
def driver(world):
    return MemoryDriver(world.socket)


@pytest.fixture
def site(world):
    host_setup = fake_host(world)
    return Site(host_setup, build_cluster_spec(host_setup, 3), host_setup.open())


def instance(site, number):
    return site.spec.instance(site.spec.members[number - 1])


def report(site, number):
    return site.etcd.probe(site.spec.members[number - 1].name, 1.0)


def get_error(call, *args):
    with pytest.raises(BackendError) as refusal:
        call(*args)
    return refusal.value


def test_changes_are_logged_in_order_with_their_caller(site, world):
    site.make_network()
    site.make(site.spec.members[0])
    site.start(site.spec.members[0])
    calls = world.calls()
    assert [(call["verb"], call["target"]) for call in calls] == [
        ("create_network", site.spec.network_name),
        ("create_volume", site.spec.volume(site.spec.members[0])),
        ("create_instance", instance(site, 1)),
        ("start_instance", instance(site, 1)),
    ]
    assert [(call["operation"], call["fence"]) for call in calls[:3]] == [
        ("op-1", "1")
    ] * 3
    assert set(world.counts().values()) == {1}


def test_rejected_call_is_logged_but_not_counted(site, world):
    world.refuse("create_network", code="network_addresses_exhausted")
    error = get_error(site.make_network)
    assert error.code == "network_addresses_exhausted"
    assert world.counts() == {}
    assert world.calls()[0]["outcome"] == "network_addresses_exhausted"
    site.make_network()


def test_call_with_a_dropped_response_takes_effect(site, world):
    world.drop_answer("create_network")
    with pytest.raises(Unavailable):
        site.make_network()
    assert site.driver.find_network(site.spec.network_name) is not None


def test_a_fault_for_one_target_leaves_others_alone(site, world):
    world.refuse("create_instance", instance(site, 2), "no_space")
    site.make_network()
    site.make(site.spec.members[0])
    assert get_error(site.make, site.spec.members[1]).code == "no_space"


def test_hanging_call_completes_after_its_caller_is_killed(site, world):
    world.hang("create_network", 60.0)
    script = f"""
from clusters.drivers.memory import MemoryDriver
driver = MemoryDriver({world.socket!r})
print("asking", flush=True)
driver.create_network({site.spec.network_name!r}, {{}})
"""
    command = [sys.executable, "-c", script]
    with subprocess.Popen(command, cwd=REPO, stdout=subprocess.PIPE) as caller:
        assert caller.stdout.readline() == b"asking\n"
        until(world.hanging)
        caller.kill()
    assert site.driver.find_network(site.spec.network_name) is None
    world.let_go()
    until(
        lambda: site.driver.find_network(site.spec.network_name),
        holds=lambda seen: seen is not None,
    )


def test_responses_can_be_delayed(driver, world):
    world.delay(0.2)
    before = monotonic()
    driver.find_network("c1-net")
    assert monotonic() - before >= 0.2


def test_stopped_engine_is_unreachable_and_keeps_its_state(site, world):
    site.make_network()
    world.stop_engine()
    with pytest.raises(Unavailable) as outage:
        site.driver.find_network(site.spec.network_name)
    assert outage.value.code == "engine_unreachable"
    facts = site.driver.facts()
    assert (facts.usable, facts.code) == (False, "engine_unreachable")
    world.start_engine()
    assert site.driver.find_network(site.spec.network_name) is not None
    assert site.driver.facts().usable


def test_missing_socket_counts_as_an_unreachable_engine(tmp_path):
    driver = MemoryDriver(str(tmp_path / "nobody"))
    assert driver.facts().code == "engine_unreachable"
    with pytest.raises(Unavailable):
        driver.find_network("c1-net")
    etcd = FakeConnection(by_address, lambda _: str(tmp_path / "nobody"))
    assert not etcd.probe("127.0.0.1:23791", 0.1).reachable


def test_pull_reports_progress_and_adds_the_image(driver, world):
    world.offer_image(ABSENT, layers=4)
    reports = []
    driver.pull_image(ABSENT, reports.append, lambda: False)
    assert reports[-1]["layers_done"] == reports[-1]["layers"] == 4
    assert [line["current"] for line in reports] == sorted(
        line["current"] for line in reports
    )
    assert driver.find_image(ABSENT).pinned.startswith("quay.io/coreos/etcd@sha256:")


def test_pull_of_an_unknown_image_fails(driver):
    assert get_error(driver.pull_image, ABSENT, print, bool).code == "image_not_found"


def test_stalled_pull_times_out(world):
    driver = MemoryDriver(world.socket, stall_seconds=0.3)
    world.offer_image(ABSENT, stall=True)
    error = get_error(driver.pull_image, ABSENT, lambda _: None, lambda: False)
    assert error.code == "pull_stalled"
    assert driver.find_image(ABSENT) is None


def test_stopped_pull_returns_without_an_error(driver, world):
    world.offer_image(ABSENT, stall=True)
    before = monotonic()
    driver.pull_image(ABSENT, lambda _: None, lambda: monotonic() - before > 0.1)
    assert driver.find_image(ABSENT) is None


def test_two_of_three_serve_and_one_alone_does_not(site, world):
    site.build()
    world.crash(instance(site, 3))
    assert not report(site, 3).reachable
    assert report(site, 1).serves
    world.crash(instance(site, 2))
    alone = report(site, 1)
    assert alone.reachable
    assert not alone.serves
    assert alone.error == "no leader"
    assert len(alone.members) == 3


def test_cluster_is_unreachable_until_it_has_a_quorum(site):
    site.make_network()
    for member in site.spec.members:
        site.make(member)
    site.start(site.spec.members[0])
    assert not report(site, 1).reachable
    site.start(site.spec.members[1])
    first = report(site, 1)
    assert first.serves
    assert [m.name for m in first.members] == ["etcd1", "etcd2", ""]


def test_members_of_different_tokens_never_make_a_quorum(site):
    site.make_network()
    for number, member in enumerate(site.spec.members):
        flags = site.launch(member).flags
        others = [f for f in flags if "--initial-cluster-token" not in f]
        token = f"--initial-cluster-token=t{number}"
        site.make(member, flags=(*others, token))
        site.start(member)
    assert not any(report(site, number).reachable for number in (1, 2, 3))


def test_crashed_member_restarts_only_with_a_restart_policy(site, world):
    site.build()
    world.crash(instance(site, 1), 2)
    seen = site.driver.find_instance(instance(site, 1))
    assert (seen.state, seen.exit_code, seen.restarts) == (RunState.EXITED, 2, 0)
    site.driver.start_instance(seen.id)
    site.driver.set_restart_policy(seen.id)
    world.crash(instance(site, 1))
    seen = site.driver.find_instance(instance(site, 1))
    assert (seen.state, seen.restarts) == (RunState.RUNNING, 1)


def test_member_that_lost_its_data_cannot_rejoin(site, world):
    site.build()
    world.crash(instance(site, 2))
    world.wipe(site.spec.volume(site.spec.members[1]))
    site.start(site.spec.members[1])
    seen = site.driver.find_instance(instance(site, 2))
    assert (seen.state, seen.exit_code) == (RunState.EXITED, 1)
    assert "already been bootstrapped" in site.last_lines(site.spec.members[1])


def test_a_member_can_be_made_to_die_at_its_next_starts(site, world):
    site.make_network()
    site.make(site.spec.members[0])
    world.die_on_start(instance(site, 1), ["last words"], exit_code=3, times=2)
    for _ in range(2):
        site.start(site.spec.members[0])
        seen = site.driver.find_instance(instance(site, 1))
        assert (seen.state, seen.exit_code) == (RunState.EXITED, 3)
    site.start(site.spec.members[0])
    seen = site.driver.find_instance(instance(site, 1))
    assert seen.state == RunState.RUNNING


def test_foreign_objects_hold_names_aliases_and_ports(site, world):
    world.add_network("shared")
    world.take_alias("shared", "etcd1", "other-etcd1")
    world.add_instance(instance(site, 1))
    world.add_volume(site.spec.volume(site.spec.members[0]))
    world.take_port(23791, "nginx (pid 7)")
    assert site.driver.names_on_network("shared") == {"etcd1": "other-etcd1"}
    assert site.driver.find_instance(instance(site, 1)).labels == {}
    assert site.driver.busy_ports("127.0.0.1", [23791]) == {23791: "nginx (pid 7)"}
    world.remove(instance(site, 1))
    assert site.driver.find_instance(instance(site, 1)) is None


def test_network_with_members_cannot_be_removed(site):
    site.make_network()
    site.make(site.spec.members[0])
    network = site.driver.find_network(site.spec.network_name)
    assert get_error(site.driver.remove_network, network.id).code == "network_in_use"


def test_members_of_another_host_keep_the_network_without_an_error(site, world):
    site.make_network()
    site.make(site.spec.members[0])
    link = Path(f"{world.socket}-other")
    link.symlink_to(world.socket)
    network = site.driver.find_network(site.spec.network_name)
    MemoryDriver(str(link)).remove_network(network.id)
    assert site.driver.find_network(site.spec.network_name) == network


def test_start_fails_if_another_member_has_the_port(site):
    site.make_network()
    first, second = site.spec.members[:2]
    site.make(first)
    site.make(second, client_port=first.client_port)
    site.start(first)
    assert get_error(site.start, second).code == "port_in_use"


def test_containerized_panel_uses_names_after_joining(site, world):
    world.put_panel_inside()
    published = site.spec.endpoint(site.spec.members[0])
    site.build()
    network = site.spec.network_name
    assert site.driver.is_inside(network) is False
    assert site.driver.endpoint(instance(site, 1), published) == published
    site.driver.join_network(network)
    assert site.driver.is_inside(network) is True
    assert site.driver.endpoint(instance(site, 1), published).endswith("etcd1:2379")
    assert report(site, 1).serves
    site.driver.leave_network(network)
    assert site.driver.is_inside(network) is False


def test_concurrent_calls_all_succeed(site, world):
    found = []

    def ask():
        found.append(site.driver.find_network("c1-net"))

    threads = [threading.Thread(target=ask) for _ in range(20)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert found == [None] * 20
