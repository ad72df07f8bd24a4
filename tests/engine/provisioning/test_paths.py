"""A create across machines checks the network paths before it changes anything."""

import os
import signal

import pytest

from clusters import actions
from clusters.core.plan import StepKind
from clusters.drivers.memory import MemoryDriver
from clusters.engine import failpoints, sweep
from clusters.engine.operations import dispatch
from clusters.models import Cluster, Host, PortLease
from tests.engine.conftest import ACTOR
from tests.engine.failpoint_runs import run_in_child, wait_for_status
from tests.engine.machines import add_machines, create_on_machines, socket_of
from tests.up.panels import until

NOTHING = {"instances": [], "volumes": [], "networks": []}
IMAGE = "quay.io/coreos/etcd:v3.6.17"


@pytest.fixture
def machines(world, transactional_db):
    yield add_machines(world)
    failpoints._ARMED.clear()


def check_message(done):
    return next(s.message for s in done.steps if s.kind == StepKind.CHECK_PATHS)


def test_every_pair_of_machines_is_checked_and_delete_leaves_nothing(
    world, machines, finish, delete
):
    done = finish(create_on_machines("a", machines))
    assert done.state == "succeeded"
    # Six ordered pairs with two ports each, and three client ports from the panel.
    assert check_message(done) == "paths open: 15"
    assert world.probes() == []
    assert finish(delete()).state == "succeeded"
    assert world.things() == NOTHING


@pytest.mark.parametrize(
    ("source", "target", "message"),
    [
        ("m1", "10.0.0.2:23802", "m1 cannot reach m2 at 10.0.0.2:23802: the conn"),
        ("m3", "10.0.0.1:23791", "m3 cannot reach m1 at 10.0.0.1:23791"),
        ("", "10.0.0.3", "The panel cannot reach m3 at 10.0.0.3:23793"),
    ],
)
def test_a_blocked_path_is_named_and_rejects_the_create(
    world, machines, finish, source, target, message
):
    world.block_path(socket_of(world, source) if source else "panel", target)
    done = finish(create_on_machines("a", machines))
    assert (done.state, done.code) == ("rejected", "path_blocked")
    assert message in done.explanation
    assert "Allow TCP port" in done.advice
    assert (world.calls(), world.probes()) == ([], [])
    assert not Cluster.objects.exists()
    assert not PortLease.objects.exists()


def test_a_pull_before_the_check_does_not_turn_the_rejection_into_a_failure(
    world, machines, finish
):
    world.forget_image(IMAGE)
    world.offer_image(IMAGE)
    world.block_path(socket_of(world, "m1"), "10.0.0.2")
    assert (
        finish(create_on_machines("a", machines, version="3.6.17")).state == "rejected"
    )


def test_a_machine_dials_itself_only_if_it_has_several_members(world, machines, finish):
    world.block_path(socket_of(world, "m1"), "10.0.0.1")
    assert finish(create_on_machines("a", machines)).state == "succeeded"
    done = finish(create_on_machines("b", machines[:2]))
    assert "m1 cannot reach m1 at 10.0.0.1:" in done.explanation


def test_a_subnet_that_covers_a_machine_is_named_as_the_cause(world, machines, finish):
    world.add_network("other", subnet="10.0.0.2/31")
    world.block_path(socket_of(world, "m1"), "10.0.0.2")
    done = finish(create_on_machines("a", machines))
    assert done.code == "subnet_covers_machine"
    assert (
        "on m1 uses the subnet 10.0.0.2/31, which covers 10.0.0.2" in done.explanation
    )


@pytest.mark.parametrize("ending", ["rejected", "cancelled"])
def test_probes_of_a_killed_worker_are_removed(world, machines, finish, ending):
    world.block_path(socket_of(world, "m1"), "10.0.0.2")
    world.hang("dial", 60)
    operation = create_on_machines("a", machines)
    pid = run_in_child(lambda: dispatch.advance_operation(operation.pk))
    until(world.hanging)
    os.kill(pid, signal.SIGKILL)
    wait_for_status(pid)
    assert len(world.probes()) == 3
    if ending == "cancelled":
        actions.cancel_operation(ACTOR, operation.pk)
    sweep.enqueue_due_operations(dispatch.advance_operation)
    assert finish(operation).state == ending
    assert (world.things(), world.probes()) == (NOTHING, [])


def test_a_create_that_fails_later_is_rolled_back_everywhere(world, machines, finish):
    world.refuse("start_instance", "a-etcd2")
    assert finish(create_on_machines("a", machines)).state == "failed"
    assert world.things() == NOTHING


def test_a_new_network_that_covers_a_machine_gets_another_subnet(
    world, machines, finish
):
    Host.objects.filter(name="m1").update(advertise_address="172.18.0.9")
    assert finish(create_on_machines("a", machines, size=1)).state == "succeeded"
    assert MemoryDriver(world.socket).network_subnet("a-net").startswith("10.213.")


def test_busy_ports_are_looked_up_on_each_members_address(
    world, machines, finish, monkeypatch
):
    asked, busy_ports = set(), MemoryDriver.busy_ports

    def record(driver, address, ports):
        asked.add((address, *ports))
        return busy_ports(driver, address, ports)

    monkeypatch.setattr(MemoryDriver, "busy_ports", record)
    world.take_port(23792)
    assert finish(create_on_machines("a", machines)).state == "succeeded"
    assert {("10.0.0.1", 23791, 23801), ("10.0.0.2", 23812, 23822)} <= asked
    assert not any(address == "127.0.0.1" for address, *_ in asked)
