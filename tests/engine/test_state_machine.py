"""Stateful test: user requests, worker crashes and engine faults in any order.

`ETCDPANEL_TEST_STORIES=2000` runs that many random examples. Without it, a few fixed
ones run.
"""

import os
import re
import shutil
import tempfile
from datetime import timedelta
from pathlib import Path

import pytest
from django.db import connections
from django.db.models.functions import Now
from django.test import override_settings
from hypothesis import HealthCheck, Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    rule,
    run_state_machine_as_test,
)

from clusters import actions
from clusters.core.errors import PanelError
from clusters.core.plan import StepKind
from clusters.core.request import ClusterRequest, DiscoveryRequest, StoreRequest
from clusters.engine import failpoints, sweep, wiring
from clusters.engine.health import full_check
from clusters.engine.operations import dispatch
from clusters.engine.operations import step_runner as slices
from clusters.models import (
    Cluster,
    DiscoveryToken,
    Host,
    Observation,
    Operation,
    Store,
)
from clusters.models.operation import ACTIVE_STATES
from clusters.queries import ChangeRequest
from tests.drivers.world import World
from tests.engine import invariants
from tests.engine.conftest import ACTOR, set_step_timeout
from tests.engine.failpoint_runs import run_in_child, wait_for_status
from tests.support.environment.racing import run_concurrently
from tests.support.plugins.tiers import is_full_run

EXAMPLE_COUNT = int(os.environ.get("ETCDPANEL_TEST_STORIES") or 0)
STORE = "meet"
CLUSTERS = st.sampled_from(["a", "b"])
NAMES = st.sampled_from(["a", "b", STORE])
MODES = st.sampled_from(["static", "discovery_v2", "dns_srv"])
DRIVER_METHODS = st.sampled_from(
    [
        "create_network",
        "create_volume",
        "create_instance",
        "start_instance",
        "set_restart_policy",
        "connect_instance",
        "remove_instance",
        "remove_volume",
        "remove_network",
    ]
)
NUMBER = st.integers(min_value=0, max_value=20)
PAUSE_ACTIONS = st.sampled_from(
    [actions.pause_operation, actions.resume_operation, actions.roll_back_member]
)
# A create passes at most this many step borders in one slice.
BORDERS = st.integers(min_value=1, max_value=70)
MAX_ROUNDS = 100


def build_request(name, mode, size):
    zone = DiscoveryRequest(domain=f"{name}.test" if mode == "dns_srv" else "")
    return ClusterRequest(
        name=name,
        size=size,
        hosts=("world",),
        version="3.5.36",
        bootstrap=mode,
        discovery=zone,
    )


def newest(name):
    return Operation.objects.filter(cluster_name=name).first()


def die_at(number):
    """Kill this process at the nth step border that it passes."""
    left = [number]

    def reach(kind, border):
        left[0] -= 1
        if left[0] == 0:
            os.kill(os.getpid(), 9)

    failpoints.trigger_failpoint = reach
    failpoints.trigger_failpoints = lambda steps, border: [
        reach(s.kind, border) for s in steps
    ]


class PanelMachine(RuleBasedStateMachine):
    """State machine of a panel with its users, workers and Docker engine."""

    def __init__(self):
        super().__init__()
        self.folder = tempfile.mkdtemp(prefix="ep-")
        self.world = World(Path(self.folder) / "world").__enter__()
        self.settings = override_settings(
            PANEL_MEMORY_SOCKET=self.world.socket, PANEL_BOOTSTRAP_SECONDS=2
        )
        self.settings.enable()
        wiring._driver.cache_clear()
        for model in (Operation, DiscoveryToken, Store, Cluster, Observation, Host):
            model.objects.all().delete()
        host = Host.objects.create(name="world", kind="memory")
        full_check.observe_host(host)
        self.volumes = set()
        self.by_hand = set()
        self.is_sound = True

    def teardown(self):
        try:
            if self.is_sound:
                self.run_until_idle()
                self.delete_all_clusters()
        finally:
            self.settings.disable()
            self.world.__exit__()
            shutil.rmtree(self.folder)

    # User requests

    @initialize(managed=st.booleans(), mode=MODES)
    def begin(self, managed, mode):
        if managed:
            self.create_store()
            self.work(0)
        self.create("a", mode, 3)

    @rule()
    def create_store(self):
        wanted = StoreRequest(name=STORE, protocol="v2", host="world", version="3.5.36")
        self._ask(lambda: actions.create_managed_store(ACTOR, wanted))

    @rule(name=CLUSTERS, mode=MODES, size=st.sampled_from([1, 3]))
    def create(self, name, mode, size):
        wanted = build_request(name, mode, size)
        self._ask(lambda: actions.create_cluster(ACTOR, wanted))

    @rule(name=NAMES)
    def cancel(self, name):
        if operation := newest(name):
            self._ask(lambda: actions.cancel_operation(ACTOR, operation.pk))

    @rule(name=NAMES, act=PAUSE_ACTIONS)
    def pause(self, name, act):
        if operation := newest(name):
            self._ask(lambda: act(ACTOR, operation.pk))

    @rule(name=NAMES)
    def retry(self, name):
        if operation := newest(name):
            self._ask(lambda: actions.retry_operation(ACTOR, operation.pk))

    @rule(name=NAMES)
    def delete(self, name):
        act = actions.delete_store if name == STORE else actions.delete_cluster
        self._ask(lambda: act(ACTOR, name, confirm=name))

    @rule(
        name=CLUSTERS, number=st.integers(min_value=1, max_value=3), yes=st.booleans()
    )
    def replace(self, name, number, yes):
        accept = ["member_not_lost"] if yes else []
        self._ask(
            lambda: actions.replace_member(ACTOR, name, f"etcd{number}", accept=accept)
        )

    @rule(
        name=CLUSTERS,
        kind=st.sampled_from(["add", "remove", "lead", "stop", "start", "restart"]),
        number=st.integers(min_value=1, max_value=4),
    )
    def change(self, name, kind, number):
        member = "" if kind == "add" else f"etcd{number}"
        self._change(name, ChangeRequest(kind=kind, member=member), member)

    @rule(name=CLUSTERS, kind=st.sampled_from(["restart", "configure"]), left=NUMBER)
    def change_all(self, name, kind, left):
        """Request a rolling change, which may pause if a member fails."""
        options = {"snapshot_count": 5000 + left} if kind == "configure" else {}
        change_request = ChangeRequest(
            kind=kind, options=options, pause_on_failure=left % 2 == 1
        )
        self._change(name, change_request)

    @rule(name=CLUSTERS, size=st.sampled_from([1, 3, 5]))
    def resize(self, name, size):
        self._change(name, ChangeRequest(kind="resize", size=size))

    def _change(self, name, change_request, confirm=""):
        accept = ["size_even"]
        self._ask(
            lambda: actions.change_members(
                ACTOR, name, change_request, accept=accept, confirm=confirm
            )
        )

    @rule(name=CLUSTERS)
    def enable_auto_replace(self, name):
        """Enable automatic replacement and make lost members due for it."""
        self._ask(lambda: actions.change_cluster(ACTOR, name, {"replace_after": 1}))
        long_ago = Now() - timedelta(hours=1)
        Observation.objects.filter(status="lost").update(since=long_ago)

    @rule(name=CLUSTERS, hands_off=st.booleans())
    def set_repair_paused(self, name, hands_off):
        self._ask(lambda: actions.set_repair_paused(ACTOR, name, hands_off=hands_off))

    def _ask(self, act):
        try:
            act()
        except PanelError:
            return  # rejections are expected

    # Workers

    @rule(number=NUMBER)
    def work(self, number):
        """Run one slice of one operation."""
        if operation := self._waiting(number):
            dispatch.advance_operation(operation.pk)

    @rule(number=NUMBER, border=BORDERS)
    def die(self, number, border):
        """Kill a worker in the middle of a slice."""
        if operation := self._waiting(number):

            def work():
                die_at(border)
                dispatch.advance_operation(operation.pk)

            connections.close_all()  # the child must not use an inherited connection
            wait_for_status(run_in_child(work))

    @rule(number=NUMBER)
    def die_elsewhere(self, number):
        """Simulate a remote worker that claims an operation and disappears."""
        operation = self._waiting(number)
        if operation and operation.claim("elsewhere|1|2|3.00", timedelta(seconds=30)):
            late = Now() - timedelta(seconds=1)
            Operation.objects.filter(pk=operation.pk).update(lease_until=late)

    @rule()
    def take_over(self):
        sweep.enqueue_due_operations(dispatch.advance_operation)

    @rule()
    def take_over_twice(self):
        for outcome in run_concurrently(
            2, lambda _: sweep.enqueue_due_operations(dispatch.advance_operation)
        ):
            assert isinstance(outcome, int), outcome

    @rule()
    def look(self):
        sweep.check_clusters()

    def _waiting(self, number):
        """Make all active operations due and return one of them."""
        active = Operation.objects.filter(state__in=ACTIVE_STATES)
        active.update(next_run_at=Now())
        rows = list(active.order_by("created_at"))
        return rows[number % len(rows)] if rows else None

    # Engine faults and external changes

    @rule(verb=DRIVER_METHODS, answers=st.booleans())
    def fail_once(self, verb, answers):
        """Make the engine reject a call, or execute it and drop the response."""
        (self.world.refuse if answers else self.world.drop_answer)(verb)

    @rule(whole=st.booleans())
    def stop(self, whole):
        (self.world.stop_engine if whole else self.world.stop_registry)()

    @rule(number=NUMBER, how=st.sampled_from(["crash", "remove", "lose"]))
    def harm(self, number, how):
        """Crash or remove an instance, optionally with its data."""
        names = self.world.things()["instances"]
        if not names:
            return
        name = names[number % len(names)]
        if how == "crash":
            self.world.crash(name)
            return
        self.world.remove(name)
        if how == "lose":
            mine = re.compile(rf"{re.escape(name)}-data(-\d+)?")
            for volume in filter(mine.fullmatch, self.world.things()["volumes"]):
                self.world.remove(volume)
                self.by_hand.add(volume)

    @rule()
    def heal(self):
        self.world.heal()
        self.world.start_engine()
        self.world.start_registry()

    # Invariants

    @invariant()
    def invariants_hold(self):
        self.is_sound = False
        invariants.check_invariants(self.world)
        self.volumes = invariants.assert_no_unrequested_data_loss(
            self.volumes, self.world, self.by_hand
        )
        self.by_hand -= self.volumes
        self.is_sound = True

    def run_until_idle(self):
        """Clear all faults and run until no work is left."""
        self.heal()
        for _ in range(MAX_ROUNDS):
            if self._waiting(0):
                for held in Operation.objects.exclude(paused_at=None):
                    actions.resume_operation(ACTOR, held.pk)
                sweep.enqueue_due_operations(dispatch.advance_operation)
            elif not sweep.check_clusters():
                break
        else:
            raise AssertionError(
                list(Operation.objects.filter(state__in=ACTIVE_STATES))
            )
        self.invariants_hold()
        invariants.check_idle_invariants(self.world)

    def delete_all_clusters(self):
        """Assert that every cluster can be deleted, leaving nothing behind."""
        stores_last = Cluster.objects.order_by("serves", "name")
        for name in stores_last.values_list("name", flat=True):
            actions.delete_cluster(ACTOR, name, confirm=name, snapshot=False)
            self.run_until_idle()
            assert (newest(name).kind, newest(name).state) == ("delete", "succeeded")
        assert self.world.things() == {"instances": [], "volumes": [], "networks": []}


PROFILE = settings(
    max_examples=EXAMPLE_COUNT or (10 if is_full_run() else 6),
    stateful_step_count=25,
    derandomize=not EXAMPLE_COUNT,
    phases=list(Phase) if EXAMPLE_COUNT else [Phase.generate],
    deadline=None,
    suppress_health_check=list(HealthCheck),
)


@pytest.fixture
def impatient(monkeypatch):
    """Shorten timeouts and delays that normally take minutes."""
    monkeypatch.setattr(slices, "MAX_SLICE_SECONDS", 1.0)
    for kind in StepKind:
        set_step_timeout(monkeypatch, kind, 2)
    monkeypatch.setattr(sweep, "REENQUEUE_AFTER", timedelta(0))
    monkeypatch.setattr(sweep, "REPAIR_COOLDOWN", timedelta(0))
    monkeypatch.setattr(sweep, "ENGINE_GRACE_PERIOD", timedelta(0))


@pytest.mark.django_db(transaction=True)
def test_invariants_hold_for_any_sequence_of_events(impatient):
    run_state_machine_as_test(PanelMachine, settings=PROFILE)
