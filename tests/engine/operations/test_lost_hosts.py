"""Machines that lose power during an operation."""

from datetime import timedelta

import pytest

from clusters import actions, queries
from clusters.core.plan import StepKind
from clusters.drivers.memory import MemoryDriver
from clusters.engine import sweep
from clusters.engine.operations import step_runner, timeouts
from clusters.engine.steps import lost_hosts
from clusters.models import Cluster, Operation, Snapshot
from clusters.queries import ChangeRequest
from tests.engine.backups.test_restore import get_revision, write_keys
from tests.engine.conftest import ACTOR
from tests.engine.machines import power_off, power_on
from tests.engine.members.test_across_machines import (
    NOT_LOST,
    assert_settled,
    locations,
    observe,
)
from tests.engine.move_helpers import run_to_pause

OLD, NEW = "3.5.36", "3.6.17"
UPGRADE = ChangeRequest(kind="upgrade", version=NEW)
CONFIGURE = ChangeRequest(kind="configure", options={"snapshot_count": 5000})


@pytest.fixture
def form_on(world, form_on_machines, monkeypatch, short_slices):
    """Return a function that creates a cluster with one member on each machine."""
    monkeypatch.setattr(sweep, "REPAIR_COOLDOWN", timedelta(0))
    monkeypatch.setattr(lost_hosts, "HOST_WAIT_SECONDS", 0.0)
    monkeypatch.setattr(timeouts, "LOST_HOST_TIMEOUT", timedelta(0))

    def form(size=3, version=OLD, **wanted):
        form_on_machines(size + 2, size, size=size, version=version, **wanted)
        write_keys(world, "a", 5)
        observe()

    return form


@pytest.fixture
def cut_power(world, monkeypatch):
    """Return a function that schedules a power cut before the nth step of a kind.

    `choose` picks hosts from those of such steps so far. The function returns a list
    that will hold the chosen hosts.
    """

    def schedule(kind, nth, choose):
        execute, seen, dead = step_runner.execute_step, {}, []

        def execute_after_cut(job):
            if job.step.kind == kind and not dead:
                seen[job.step.key] = job.step.host
                if len(seen) == nth:
                    dead.extend(choose(list(seen.values())))
                    power_off(world, *dead)
                    sweep.check_hosts()
            return execute(job)

        monkeypatch.setattr(step_runner, "execute_step", execute_after_cut)
        return dead

    return schedule


def first(hosts):
    return hosts[:1]


def last(hosts):
    return hosts[-1:]


def start(request):
    return actions.change_members(ACTOR, "a", request, confirm="a")


def get_member(host):
    return Cluster.objects.get().to_spec().on(host)[0].name


def get_settings(world):
    """Return the distinct versions and options with which the members run."""
    driver = MemoryDriver(world.socket)
    instances = map(driver.find_instance, world.things()["instances"])
    configs = [driver.instance_config(instance.id) for instance in instances]
    return {(one.version, "--snapshot-count=5000" in one.flags) for one in configs}


@pytest.fixture
def settle(finish):
    """Return a function that runs automatic repairs until the cluster needs none."""

    def run():
        for _ in range(3):
            observe()
            for repair in Operation.objects.filter(kind="repair", finished_at=None):
                assert (done := finish(repair)).state == "succeeded", done
        assert_settled()

    return run


@pytest.fixture(params=["replaced", "returns"])
def cure(request, world, finish, settle):
    """Return a function that replaces the host's member, or boots the host."""

    def run(host):
        observe()
        if request.param == "returns":
            power_on(world, host)
        else:
            member = get_member(host)
            done = finish(actions.replace_member(ACTOR, "a", member, accept=NOT_LOST))
            assert done.state == "succeeded", done
        settle()

    return run


@pytest.mark.guarantee
@pytest.mark.parametrize(
    ("request_", "size", "cut", "version"),
    [
        pytest.param(UPGRADE, 3, ("start_member", 2, first), OLD, id="upgraded"),
        pytest.param(UPGRADE, 3, ("start_member", 1, last), OLD, id="restarting"),
        pytest.param(UPGRADE, 3, ("stop_member", 3, last), NEW, id="last"),
        pytest.param(UPGRADE, 5, ("start_member", 3, first), OLD, id="five"),
        pytest.param(CONFIGURE, 3, ("stop_member", 3, last), OLD, id="options"),
    ],
)
def test_a_rolling_change_ends_and_the_member_can_be_repaired(  # noqa: PLR0913, PLR0917 (fixtures)
    form_on, cut_power, cure, world, finish, request_, size, cut, version
):
    form_on(size)
    revision, dead = get_revision("a"), cut_power(*cut)
    done = finish(start(request_))
    assert done.state == "failed", done
    assert f"Bring {dead[0]} back, or replace {get_member(dead[0])}" in done.advice
    observe()
    assert Cluster.objects.get().observation.facts["serving"] == size - 1
    cure(dead[0])
    assert get_settings(world) == {(version, False)}
    assert (Cluster.objects.get().version, get_revision("a")) == (version, revision)


def test_a_downgrade_ends(form_on, cut_power, cure, world, finish):
    form_on(version=NEW)
    dead = cut_power("start_member", 2, first)
    done = finish(start(ChangeRequest(kind="downgrade", version=OLD)))
    assert done.state == "failed", done
    cure(dead[0])
    assert get_settings(world) == {(NEW, False)}


@pytest.mark.extended(unless={"kind": "rotate_ca"})
@pytest.mark.parametrize("kind", ["enable_tls", "rotate_ca"])
def test_a_tls_stage_ends_and_can_be_repeated(form_on, cut_power, cure, finish, kind):
    form_on(tls=kind == "rotate_ca")
    dead = cut_power("start_member", 2, first)
    assert (done := finish(start(ChangeRequest(kind=kind)))).state == "failed", done
    cure(dead[0])
    assert (done := finish(start(ChangeRequest(kind=kind)))).state == "succeeded", done


@pytest.mark.parametrize("choose", [first, last])
def test_a_change_of_the_bind_address_ends_and_can_be_repeated(
    form_on, cut_power, cure, finish, choose
):
    form_on(tls=True)
    request = ChangeRequest(kind="bind", bind_address="0.0.0.0")
    dead = cut_power("start_member", 2, choose)
    assert (done := finish(start(request))).state == "failed", done
    cure(dead[0])
    assert (done := finish(start(request))).state == "succeeded", done
    spec = Cluster.objects.get().to_spec()
    assert {spec.bind_address, *(m.bind_address for m in spec.members)} == {
        "0.0.0.0",
        "",
    }


@pytest.mark.guarantee
@pytest.mark.parametrize(
    "step", [StepKind.TAKE_OFFLINE_SNAPSHOT, StepKind.START_MEMBER]
)
def test_a_restore_ends(form_on, cut_power, cure, world, finish, step):
    form_on()
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    snapshot = Snapshot.objects.get()
    write_keys(world, "a", 3)
    revision = get_revision("a")
    cut_power(step, 1, lambda _hosts: ["m3"])
    done = finish(actions.restore_in_place(ACTOR, snapshot.pk, confirm="a"))
    assert done.state == "failed", done
    assert "Bring m3 back, or replace etcd3" in done.advice
    observe()
    for repair in Operation.objects.filter(kind="repair"):
        finish(repair)
    cure("m3")
    is_kept = step == StepKind.START_MEMBER
    assert ("The restored data is kept" in done.advice) == is_kept
    assert get_revision("a") == (snapshot.revision if is_kept else revision)


def test_a_new_member_is_dropped_if_its_machine_dies(form_on, cut_power, finish):
    form_on()
    before = locations()
    cut_power("promote_member", 1, last)
    done = finish(start(ChangeRequest(kind="resize", size=5, hosts=("m4", "m5"))))
    assert done.state == "failed", done
    assert locations() == before
    assert_settled()


@pytest.mark.guarantee
def test_a_recovery_is_advised_if_most_machines_die(form_on, cut_power, finish):
    form_on()
    revision = get_revision("a")
    cut_power("stop_member", 3, lambda hosts: hosts[1:])
    done = finish(start(UPGRADE))
    assert (done.state, "or recover the cluster" in done.advice) == ("failed", True)
    observe()
    assert (
        finish(
            actions.recover_cluster(
                ACTOR, "a", confirm="a", accept=["superseded_may_serve"]
            )
        ).state
        == "succeeded"
    )
    assert get_revision("a") == revision
    assert_settled()


@pytest.mark.parametrize(
    ("request_", "state"),
    [(UPGRADE, "cancelled"), (ChangeRequest(kind="restart"), "failed")],
    ids=["upgrade", "restart"],
)
def test_a_cancel_ends_the_wait(
    form_on, cut_power, finish, monkeypatch, request_, state
):
    form_on()
    monkeypatch.setattr(timeouts, "LOST_HOST_TIMEOUT", timedelta(hours=1))
    operation = start(request_)

    def cancel(hosts):
        actions.cancel_operation(ACTOR, operation.pk)
        return last(hosts)

    dead = cut_power("start_member", 2, cancel)
    done = finish(operation)
    assert done.state == state, done
    assert f"Bring {dead[0]} back, or replace" in done.advice
    assert "were rolled back" not in done.advice


def test_a_paused_change_advises_a_cancel(form_on, cut_power, finish):
    form_on()
    dead = cut_power("start_member", 2, last)
    operation = start(ChangeRequest(kind="upgrade", version=NEW, pause_on_failure=True))
    advice = run_to_pause(operation).advice
    assert f"once the panel reaches {dead[0]} again, or cancel it" in advice
    actions.cancel_operation(ACTOR, operation.pk)
    assert finish(operation).is_over
    observe()
    preview = queries.preview_replacement("a", get_member(dead[0]))
    assert [problem.code for problem in preview.problems] == NOT_LOST
