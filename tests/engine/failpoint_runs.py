"""Failpoint runs: set up, inject a fault, recover, and compare with a clean run.

The calls that each kind of step makes are learned from a fault-free run, so they are
not listed twice. The fake world outlives every worker, and its log shows which calls
were made and how often.
"""

import os
import re
import shutil
import signal
import threading
import time
from collections import Counter, defaultdict
from contextlib import contextmanager
from datetime import timedelta

from django.db import OperationalError, connection, connections
from django.db.models.functions import Now

from clusters import actions, queries
from clusters.actions.provisioning.hand_over import hand_over_cluster
from clusters.core.plan import StepKind
from clusters.core.request import DiscoveryRequest
from clusters.engine import failpoints, sweep
from clusters.engine.health import full_check
from clusters.engine.operations import dispatch, executor
from clusters.engine.operations import step_runner as a_slice
from clusters.etcd.fake_connection import FakeMembership
from clusters.models import (
    Cluster,
    DiscoveryToken,
    Event,
    Member,
    Operation,
    PortLease,
    Snapshot,
    StepRecord,
)
from clusters.queries import ChangeRequest
from tests.engine.conftest import ACTOR
from tests.engine.machines import add_machines, create_on_machines
from tests.engine.move_helpers import add_targets, request_move, run_through_pauses

REGISTRY_STEPS = {
    StepKind.CHECK_DISCOVERY,
    StepKind.PREPARE_DISCOVERY,
    StepKind.ATTACH_STORE,
    StepKind.AWAIT_REGISTRATION,
    StepKind.START_PROXY,
    StepKind.AWAIT_PROXY,
    StepKind.DETACH_STORE,
}
DNS_STEPS = {
    StepKind.CREATE_DNS,
    StepKind.START_DNS,
    StepKind.AWAIT_DNS,
    StepKind.REMOVE_DNS,
}
REPLACEMENT_STEPS = {
    StepKind.CHECK_MEMBER,
    StepKind.LEAVE_CLUSTER,
    StepKind.JOIN_CLUSTER,
    StepKind.RESTART_STALLED_LEARNER,
    StepKind.PROMOTE_MEMBER,
}
CHANGE_BY_STEP = {
    StepKind.CHECK_CHANGE: "remove",
    StepKind.HAND_OVER: "remove",
    StepKind.UNSET_RESTART_POLICY: "remove",
    StepKind.FORGET_MEMBER: "remove",
    StepKind.REMOVE_UNKNOWN_MEMBER: "align",
    StepKind.TAKE_SNAPSHOT: "snapshot",
    StepKind.VERIFY_SNAPSHOT: "prove",
    StepKind.PREPARE_RESTORE: "restore",
    StepKind.SAVE_PREVIOUS_DATA: "undo",
    StepKind.SAVE_RUNNING_DATA: "recover",
    StepKind.TAKE_OFFLINE_SNAPSHOT: "recover",
    StepKind.RESTORE_DATA: "restore",
    StepKind.COMMIT_DATA: "restore",
    StepKind.CHECK_SPACE: "fix_space",
    StepKind.COMPACT: "free_space",
    StepKind.DEFRAGMENT: "free_space",
    StepKind.CLEAR_ALARMS: "free_space",
    StepKind.VERIFY_WRITES: "free_space",
    StepKind.COMMIT_OPTIONS: "configure",
    StepKind.COPY_FIRST: "upgrade",
    StepKind.CHECK_MEMBER_LISTS: "upgrade_taken_over",
    StepKind.CREATE_FOR_RAFT_SNAPSHOT: "upgrade_from_3_4",
    StepKind.COMMIT_VERSION: "upgrade",
    StepKind.PREPARE_DOWNGRADE: "downgrade",
    StepKind.STOP_MEMBER: "stop",
    StepKind.MOVE_LEADER: "lead",
    StepKind.RECORD_HAND_OVER: "hand_over",
    StepKind.AWAIT_CLIENTS: "move",
    StepKind.COMMIT_ADDRESS: "move",
    StepKind.UPDATE_PEER_URL: "move",
    StepKind.COMMIT_MOVE: "move",
    StepKind.COMMIT_TLS: "finish_rotation",
    StepKind.INSTALL_TLS: "finish_rotation",
}
OPTIONS_BY_CHANGE = {
    "configure": {"snapshot_count": 5000},
    "fix_space": {"auto_compaction_retention": "5m"},
}
REMOVAL_STEPS = {
    StepKind.CHECK_REMOVAL,
    StepKind.REMOVE_MEMBER,
    StepKind.REMOVE_VOLUME,
    StepKind.REMOVE_OLD_DATA,
    StepKind.LEAVE_NETWORK,
    StepKind.REMOVE_DNS,
    StepKind.REMOVE_NETWORK,
    StepKind.FORGET_CLUSTER,
}
READ_ONLY_STEPS = {
    StepKind.CHECK_REMOVAL,
    StepKind.CHECK_HOST,
    StepKind.CHECK_PATHS,
    StepKind.CHECK_DISCOVERY,
    StepKind.CHECK_MEMBER,
    StepKind.CHECK_LISTED,
    StepKind.CHECK_CHANGE,
    StepKind.CHECK_MEMBER_LISTS,
    StepKind.CHECK_SPACE,
    StepKind.FORGET_MEMBER,
    StepKind.COMMIT_OPTIONS,
    StepKind.COMMIT_VERSION,
    StepKind.COMMIT_DATA,
    StepKind.AWAIT_CLIENTS,
    StepKind.COMMIT_ADDRESS,
    StepKind.COMMIT_MOVE,
    StepKind.COMMIT_TLS,
    StepKind.AWAIT_DNS,
    StepKind.AWAIT_REGISTRATION,
    StepKind.AWAIT_PROXY,
    StepKind.AWAIT_HEALTH,
    StepKind.AWAIT_MEMBER,
    StepKind.FORGET_CLUSTER,
}
REPEATABLE_STEPS = {
    StepKind.VERIFY_WRITES,
    StepKind.PREPARE_RESTORE,
    StepKind.SAVE_PREVIOUS_DATA,
    StepKind.SAVE_RUNNING_DATA,
    StepKind.PULL_IMAGE,
    StepKind.TAKE_SNAPSHOT,
    StepKind.COPY_FIRST,
    StepKind.TAKE_OFFLINE_SNAPSHOT,
    StepKind.VERIFY_SNAPSHOT,
}
# The request is fulfilled by then; a retry would be rejected or repeat it.
NO_RETRY_NEEDED = {
    (StepKind.TAKE_SNAPSHOT, "after_call"),
    (StepKind.TAKE_SNAPSHOT, "after_record"),
    (StepKind.STOP_MEMBER, "after_record"),
    (StepKind.FORGET_MEMBER, "after_record"),
    (StepKind.COMMIT_OPTIONS, "after_record"),
    (StepKind.COMMIT_VERSION, "after_record"),
    # By then all members serve the restored data.
    (StepKind.COMMIT_DATA, "before_intent"),
    (StepKind.COMMIT_DATA, "after_intent"),
    (StepKind.COMMIT_DATA, "after_record"),
}
# Until the members' new state is committed, a retry recreates each of them again, and
# it takes its own snapshot first.
REPEATED_ON_RETRY = {
    StepKind.RECORD_HAND_OVER,  # a retry replaces the record with a newer one
    # A retry of free_space defragments every member again.
    *(StepKind.DEFRAGMENT, StepKind.CLEAR_ALARMS, StepKind.VERIFY_WRITES),
    StepKind.SAVE_RUNNING_DATA,
    StepKind.RESTORE_DATA,
    # The repair may recreate the member on its former address.
    StepKind.COMMIT_ADDRESS,
    StepKind.COMMIT_OPTIONS,
    StepKind.COMMIT_VERSION,
    StepKind.COPY_FIRST,
    StepKind.CHECK_MEMBER_LISTS,
    StepKind.CREATE_FOR_RAFT_SNAPSHOT,
    StepKind.PREPARE_DOWNGRADE,
    StepKind.TAKE_OFFLINE_SNAPSHOT,
}
REPEATED_IF_INTERRUPTED = {
    # etcd does not record a defragmentation.
    StepKind.DEFRAGMENT: ["member_defragment"],
    # The member may have exited by itself, and would then start at boot.
    StepKind.STOP_MEMBER: ["stop_instance", "unset_restart_policy"],
}
OLD, NEWER, NEWEST = "3.4.45", "3.5.36", "3.6.17"
VERSION_BY_STEP = {
    StepKind.PREPARE_DOWNGRADE: NEWEST,
    StepKind.CHECK_MEMBER_LISTS: NEWER,
    StepKind.COMMIT_VERSION: NEWER,
    StepKind.COPY_FIRST: NEWER,
}
# In their upgrade, each member restarts twice.
RAFT_SNAPSHOT_STEPS = {StepKind.CHECK_MEMBER_LISTS, StepKind.CREATE_FOR_RAFT_SNAPSHOT}
IMAGES = [f"quay.io/coreos/etcd:v{version}" for version in (OLD, NEWER, NEWEST)]
DNS_IMAGE = "coredns/coredns:1.15.0"
FOREIGN_NAME = "somebody"
CALL_BORDERS = {"before_call", "after_call"}
LOCKED_SECONDS = 0.15
# Results of fault-free runs by scenario key; the same in every world.
BASELINES = {}


def get_scenario_key(kind):
    """Return the key of the scenario that contains a step of this kind.

    Kinds with the same key occur in the same operation and share one clean run.
    """
    groups = (REGISTRY_STEPS, DNS_STEPS, REPLACEMENT_STEPS, REMOVAL_STEPS)
    alone = {StepKind.REMOVE_OLD_DATA, StepKind.AWAIT_MEMBER, StepKind.CHECK_PATHS}
    alone.add(StepKind.RESTART_STALLED_LEARNER)
    kind = StepKind.AWAIT_MEMBER if kind == StepKind.CHECK_LISTED else kind
    own = kind if kind in alone else None
    return own, CHANGE_BY_STEP.get(kind), *(kind in group for group in groups)


def get_exclusion_reason(kind, border, mode):  # noqa: PLR0911 (one for each reason)
    """Return why a combination is impossible, or "" if it is possible."""
    rewinding = {StepKind.SAVE_HISTORY, StepKind.WRITE_POINT_IN_TIME}
    rewinding |= {
        StepKind.FETCH_BACKUP,
        StepKind.REPLAY_BACKUP,
        StepKind.RESTORE_BACKUP,
        StepKind.COMPARE_BACKUP,
    }
    writing = {StepKind.RESTORE_KEYS, StepKind.IMPORT_KEYS}
    writing |= {StepKind.SAVE_BEFORE_STOP, StepKind.SAVE_AFTER_STOP}
    migrating = {
        *(StepKind.CHECK_SOURCE, StepKind.COPY_SOURCE, StepKind.HASH_SOURCE),
        *(StepKind.RECHECK_SOURCE, StepKind.PROVE_COPY, StepKind.ESTIMATE_PAUSE),
        *(StepKind.TIME_RESTORE, StepKind.CLONE_SOURCE),
    }
    if kind in {StepKind.EXAMINE_CLUSTER, *writing, *rewinding, *migrating}:
        return "it needs real etcd: a scenario or a sequence kills its worker"
    if kind == StepKind.ENABLE_AUTH:
        return "it makes several calls: its own test interrupts it after each"
    if border in CALL_BORDERS and kind in READ_ONLY_STEPS:
        return "the step only looks: there is no call"
    if mode == "drop" and border not in CALL_BORDERS:
        return "no answer is awaited there"
    if (mode, border) == ("drop", "before_call") and kind in REPEATABLE_STEPS:
        return "a copy or check that is cut off was not done, and is done again"
    return ""


def _hand_over(name):
    return hand_over_cluster(ACTOR, name, confirm=name, accept=["hand_over"])


def run_in_child(work):
    """Run `work` in a forked process, like a worker pool, and return its PID."""
    pid = os.fork()
    if pid == 0:
        for conn in connections.all(initialized_only=True):
            conn.connection = None  # the parent's: do not use or close
        try:
            work()
        finally:
            os._exit(0)
    return pid


def wait_for_status(pid):
    return os.waitpid(pid, 0)[1]


class FailpointRuns:
    """Runs for one kind of step, sharing a world, a database and foreign objects."""

    def __init__(self, kind, world, folder, helpers):
        self.kind, self.world, self.folder = kind, world, folder
        self.arrange, self.create, self.create_store, self.finish, self.delete = helpers
        self.is_move = CHANGE_BY_STEP.get(kind) == "move"
        self.is_rotation = CHANGE_BY_STEP.get(kind) == "finish_rotation"
        if self.is_move:
            self.finish = run_through_pauses
        self.course = get_scenario_key(kind)
        if self.course not in BASELINES:
            BASELINES[self.course] = self._learn()
        self.learned_name, steps, self.expected, self.things = BASELINES[self.course]
        self.calls = steps[kind]

    def _learn(self):
        """Run without faults and return the baseline.

        That is the cluster name, the calls by step kind, all effects and the resulting
        objects.
        """
        operation = self.begin()
        name = operation.cluster_name
        before = len(self.world.calls())
        with self._record_step_calls() as steps:
            assert self.finish(operation).state == "succeeded"
        done = self._count(self.world.calls()[before:], name)
        assert max((done - self._planned_repeats()).values(), default=1) == 1, done
        return name, steps, done, self.things_of(name)

    def _count(self, calls, name):
        if self.kind == StepKind.CHECK_MEMBER_LISTS:  # each attempt reads all members
            calls = [call for call in calls if call["verb"] != "member_copy"]
        return count_effects(calls, name)

    def _planned_repeats(self):
        """Return the calls that a clean run makes twice.

        A member that moves is removed for its new address, and again when it leaves.
        In a rotation, each gets its files while it runs, and again when it restarts.
        """
        if self.kind in RAFT_SNAPSHOT_STEPS:
            verbs = ("stop", "remove", "create", "start")
            calls = ((f"{v}_instance", f"…-etcd{n}") for v in verbs for n in (1, 2, 3))
            return Counter((*call, "done") for call in calls)
        if self.kind == StepKind.RESTART_STALLED_LEARNER:
            return Counter([("start_instance", "…-etcd2", "done")])
        if self.is_rotation:
            return Counter(("put_files", f"…-etcd{n}", "done") for n in (1, 2, 3))
        return Counter([("remove_instance", "…-etcd1", "done")] if self.is_move else [])

    @contextmanager
    def _record_step_calls(self):
        """Serialize the steps, so that each logged call can be attributed to one."""
        one_by_one, original = threading.Lock(), executor._apply
        steps = defaultdict(list)

        def act(handler, job, seen):
            with one_by_one:
                before = len(self.world.calls())
                try:
                    return original(handler, job, seen)
                finally:
                    made = self.world.calls()[before:]
                    steps[job.step.kind] += [(c["verb"], c["target"]) for c in made]

        executor._apply = act
        try:
            yield steps
        finally:
            executor._apply = original

    # Arrange

    def begin(self):
        """Return a pending operation that contains a step of this kind."""
        shutil.rmtree(self.folder / "snapshots", ignore_errors=True)  # of a prior run
        self.arrange(f"waits {self.course}", self._begin)
        return Operation.objects.latest("created_at")

    def _begin(self):
        if FOREIGN_NAME not in self.world.things()["networks"]:
            self._prepare_world()
        self._ask_for(f"run{Operation.objects.count()}")

    def _prepare_world(self):
        for image in (*IMAGES, DNS_IMAGE):
            self.world.offer_image(image)
        self.world.put_panel_inside()
        self.world.add_network(FOREIGN_NAME)
        self.world.add_volume(FOREIGN_NAME)
        self.world.add_instance(FOREIGN_NAME)
        if self.kind in REGISTRY_STEPS:
            self.create_store()
        if self.kind == StepKind.RESTART_STALLED_LEARNER:
            self.world.hold_joins("STALLED")

    def _ask_for(self, name):
        for image in (*IMAGES, DNS_IMAGE):
            self.world.forget_image(image)
        operation = self._create(name)
        if self.kind in REMOVAL_STEPS:
            assert self.finish(operation).state == "succeeded"
            if self.kind == StepKind.REMOVE_OLD_DATA:
                still_there = actions.replace_member(
                    ACTOR, name, "etcd2", accept=["member_not_lost"]
                )
                assert self.finish(still_there).state == "succeeded"
            return self.delete(name)
        if self.kind in REPLACEMENT_STEPS:
            assert self.finish(operation).state == "succeeded"
            for thing in (f"{name}-etcd2", f"{name}-etcd2-data"):
                self.world.remove(thing)
            sweep.check_clusters()
            return actions.replace_member(ACTOR, name, "etcd2")
        if self.kind in CHANGE_BY_STEP:
            assert self.finish(operation).state == "succeeded"
            is_last = self.kind == StepKind.RECORD_HAND_OVER
            return _hand_over(name) if is_last else self._change(name)
        if self.kind in {StepKind.AWAIT_MEMBER, StepKind.CHECK_LISTED}:
            assert self.finish(operation).state == "succeeded"
            self.world.remove(f"{name}-etcd2")
            sweep.check_clusters()
            return Operation.objects.get(kind="repair", cluster_name=name)
        return operation

    def _create(self, name):
        if self.kind == StepKind.CHECK_PATHS:
            # One member: hosts that share the fake engine would repeat their calls.
            hosts = add_machines(self.world)
            return create_on_machines(name, hosts, version=OLD, size=1)
        return self.create(name, **self._how(name))

    def _change(self, name):
        """Request the change, first fixing the leader so that all runs are alike."""
        sweep.check_clusters()
        wanted = CHANGE_BY_STEP[self.kind]
        if wanted == "move":
            add_targets(self.world, 1)
            return self._move(name)
        first = "etcd1" if wanted == "lead" else "etcd3"
        led = actions.change_members(
            ACTOR, name, ChangeRequest(kind="lead", member=first)
        )
        assert self.finish(led).state == "succeeded"
        if wanted == "snapshot":
            return actions.take_snapshot(ACTOR, name)
        if wanted == "recover":
            for member in ("etcd1", "etcd2"):
                self.world.remove(f"{name}-{member}")
                self.world.remove(f"{name}-{member}-data")
            sweep.check_clusters()
            return actions.recover_cluster(
                ACTOR, name, confirm=name, accept=["empties_cluster"]
            )
        if wanted in {"prove", "restore", "undo"}:
            return self._use_snapshot(name, wanted)
        return self._ask(name, wanted)

    def _move(self, name):
        accept = ["no_tls", "breaks_quorum"]
        return request_move(
            "etcd1", name=name, accept=accept, confirm=name, wait_for_clients=True
        )

    def _use_snapshot(self, name, wanted):
        assert self.finish(actions.take_snapshot(ACTOR, name)).state == "succeeded"
        cluster = Cluster.objects.get(name=name)
        taken = Snapshot.objects.get(cluster_uuid=str(cluster.pk))
        if wanted == "prove":
            return actions.verify_snapshot(ACTOR, taken.pk)
        restore = actions.restore_in_place(
            ACTOR, taken.pk, confirm=name, accept=["empties_cluster"]
        )
        if wanted == "restore":
            return restore
        assert self.finish(restore).state == "succeeded"
        cluster.refresh_from_db()
        del cluster.earlier["snapshot"]  # so that undo must use the volumes
        cluster.save(update_fields=["earlier"])
        return actions.undo_restore(
            ACTOR, name, confirm=name, accept=["empties_cluster"]
        )

    def _ask(self, name, wanted):
        if wanted == "align":
            endpoint = queries.cluster_page(name).endpoints[0]
            by_hand = FakeMembership(self.world.socket, endpoint)
            by_hand.add_learner("http://somebody:2380")
            sweep.check_clusters()
            return actions.change_members(ACTOR, name, ChangeRequest(kind=wanted))
        if wanted == "free_space":
            self.world.fill(f"{name}-etcd2", 10_000_000)
            third = int(queries.cluster_page(name).members[2].id, 16)
            self.world.raise_alarm(f"{name}-etcd1", third)
            return actions.change_members(ACTOR, name, ChangeRequest(kind=wanted))
        if wanted == "upgrade_taken_over":  # its history is unknown
            Operation.objects.filter(cluster__name=name).update(cluster=None)
        if self.kind in RAFT_SNAPSHOT_STEPS:
            wanted = "upgrade"
        if wanted == "finish_rotation":
            first = actions.change_members(ACTOR, name, ChangeRequest(kind="rotate_ca"))
            self._finish(first)
        if options := OPTIONS_BY_CHANGE.get(wanted):
            change_request = ChangeRequest(kind=wanted, options=options)
            return actions.change_members(ACTOR, name, change_request)
        if wanted in {"upgrade", "downgrade", "finish_rotation"}:
            return actions.change_members(ACTOR, name, ChangeRequest(kind=wanted))
        change_request, accept = (
            ChangeRequest(kind=wanted, member="etcd3"),
            ["size_even"],
        )
        return actions.change_members(
            ACTOR, name, change_request, accept=accept, confirm="etcd3"
        )

    def _how(self, name):
        if self.kind in REGISTRY_STEPS:
            return {"version": OLD, "bootstrap": "discovery_v2", "extra_members": 1}
        if self.kind in DNS_STEPS:
            zone = DiscoveryRequest(domain=f"{name}.test")
            return {"version": NEWER, "bootstrap": "dns_srv", "discovery": zone}
        if self.kind in VERSION_BY_STEP:
            return {"version": VERSION_BY_STEP[self.kind]}
        if self.is_move:
            return {"version": OLD, "size": 1}
        return {"version": OLD, "tls": self.is_rotation}

    # Fault injection and recovery

    def go(self, border, mode):
        """Inject a fault at the border, recover, and check the result."""
        operation = self.begin()
        before = len(self.world.calls())
        getattr(self, f"_{mode}")(operation, border)
        calls = self.world.calls()[before:]
        operation.refresh_from_db()
        if mode == "raise":
            self._check_errored(operation, calls, border)
        else:
            self._check_succeeded(operation, calls)
        self._check_always(operation)

    def _kill(self, operation, border):
        def work():
            self._arm(border, "kill")
            self._advance(operation)

        status = wait_for_status(run_in_child(work))
        assert os.WIFSIGNALED(status), "the border was not passed"
        assert os.WTERMSIG(status) == signal.SIGKILL
        assert sweep.enqueue_due_operations(dispatch.advance_operation) == 1
        self._finish(operation)

    def _raise(self, operation, border):
        self._arm(border, "raise")
        try:
            self._advance(operation)
        except failpoints.InjectedError:
            pass
        else:
            raise AssertionError("the border was not passed")
        operation.refresh_from_db()
        assert (operation.state, operation.code) == ("errored", "internal_error")
        assert_log_complete(operation)
        if operation.kind == "create":
            self._finish(self.delete(operation.cluster_name))
        elif self.kind == StepKind.COMMIT_ADDRESS:
            # The member is down, and a move needs all of them.
            sweep.check_clusters()
            self._finish(Operation.objects.get(kind="repair"))
            self._finish(self._move(operation.cluster_name))
        elif self.kind == StepKind.CREATE_FOR_RAFT_SNAPSHOT:  # likewise
            sweep.check_clusters()
            self._finish(Operation.objects.get(kind="repair"))
            self._finish(self._ask(operation.cluster_name, "upgrade"))
        elif (
            operation.cluster is not None and (self.kind, border) not in NO_RETRY_NEEDED
        ):
            if self.kind == StepKind.COMMIT_MOVE:
                # A retry is validated against the last check, which has to include the
                # only member that still counts.
                full_check.observe_cluster(operation.cluster)
            self._finish(actions.retry_operation(ACTOR, operation.pk))

    def _drop(self, operation, border):
        if border == "after_call":
            self._arm(border, "drop")
        else:
            for verb, target in self._targets(operation.cluster_name)[:1]:
                self.world.drop_answer(verb, target)
        self._finish(operation)
        self._check_passed()
        self.world.heal()

    def _database(self, operation, border):
        """Lock the database. A short SQLite busy timeout keeps the outage visible."""
        self._arm(border, f"database:{LOCKED_SECONDS}")
        if connection.vendor == "sqlite":
            with connection.cursor() as cursor:
                cursor.execute("PRAGMA busy_timeout=20")
        self._advance(operation)
        self._check_passed()
        connection.close()
        self._finish(operation)

    def _hang(self, operation, border):
        """Freeze a worker, including its heartbeat, until another finishes the work."""
        fifo = self.folder / operation.cluster_name
        os.mkfifo(fifo)
        pid = run_in_child(lambda: self._sleep(operation, border, fifo))
        gate = _open_fifo(fifo, pid)
        try:
            _freeze(pid)
            # Expire the lease by the database's clock, not this machine's.
            expired = Operation.objects.filter(pk=operation.pk)
            assert expired.update(lease_until=Now() - timedelta(seconds=1))
            assert dispatch.advance_operation(operation.pk)
            self._finish(operation)
            before = self.world.calls(), self._rows(operation)
        finally:
            os.close(gate)
            fifo.unlink()
            os.kill(pid, signal.SIGCONT)
            status = wait_for_status(pid)
        assert status == 0
        calls, rows = self.world.calls(), self._rows(operation)
        assert (calls, rows) == before, "it did something after its lease"

    def _sleep(self, operation, border, fifo):
        """Run in the child, freezing only while no step is between fence check and
        call.
        """
        still = threading.RLock()
        hang, attempt = failpoints.MODES["hang"], a_slice.execute_step

        def hang_when_still(until):
            with still:
                hang(until)

        def one_by_one(job):
            with still:
                return attempt(job)

        failpoints.MODES["hang"], a_slice.execute_step = hang_when_still, one_by_one
        self._arm(border, f"hang:{fifo}")
        self._advance(operation)

    def _advance(self, operation):
        """Run one slice, and another after each pause that precedes the border."""
        dispatch.advance_operation(operation.pk)
        paused = Operation.objects.filter(pk=operation.pk, paused_at__isnull=False)
        while failpoints._ARMED and paused.exists():
            actions.resume_operation(ACTOR, operation.pk)
            dispatch.advance_operation(operation.pk)

    def _arm(self, border, mode):
        failpoints._ARMED[f"{self.kind}.{border}"] = mode

    def _check_passed(self):
        assert not failpoints._ARMED, "the border was not passed"

    def _targets(self, name):
        assert self.calls, f"no step of {self.kind} was done"
        return [
            (v, target.replace(self.learned_name, name)) for v, target in self.calls
        ]

    def _finish(self, operation):
        progress = self.finish(operation)
        assert progress.state == "succeeded", progress

    # Assertions

    def _check_succeeded(self, operation, calls):
        name = operation.cluster_name
        done = self._count(calls, name)
        if verbs := REPEATED_IF_INTERRUPTED.get(self.kind):
            repeated = done - self.expected
            assert [call[0] for call in repeated.elements()] in ([], verbs)
            done -= repeated
        assert done == self.expected, (done - self.expected, self.expected - done)
        assert (operation.state, operation.owner) == ("succeeded", "")
        assert self.things_of(name) == self.things
        rows = Cluster.objects.filter(name=name)
        assert rows.count() == (not operation.rules.removes)
        tokens = DiscoveryToken.objects.filter(cluster_name=name)
        states = list(tokens.values_list("state", flat=True))
        assert states == (["used"] if self.kind in REGISTRY_STEPS else [])

    def _check_errored(self, operation, calls, border):
        """Check that no call was repeated unexpectedly and that recovery worked.

        A failed create is removed by a delete; any other operation is finished by a
        retry.
        """
        name = operation.cluster_name
        assert operation.state == "errored"
        done, repeats = self._count(calls, name), self._planned_repeats()
        is_created = border in {"after_call", "after_record"}
        if self.kind == StepKind.CREATE_FOR_RAFT_SNAPSHOT and is_created:
            # The repair recreates the member, because it has the temporary options.
            verbs = ("remove_instance", "create_instance")
            repeats.update((verb, "…-etcd1", "done") for verb in verbs)
        if self.kind == StepKind.STOP_MEMBER:
            verbs = REPEATED_IF_INTERRUPTED[self.kind]
            repeats.update(call for call in done if call[0] in verbs)
        often = max((done - repeats).values(), default=1)
        assert often == 1 or (often == 2 and self.kind in REPEATED_ON_RETRY), done
        is_there = operation.kind not in {"create", "delete"}
        assert self.things_of(name) == (self.things if is_there else [])
        is_known = is_there and not operation.rules.removes
        assert Cluster.objects.filter(name=name).count() == is_known
        held = DiscoveryToken.objects.filter(cluster_name=name, state="in_use")
        assert not held.exists()

    def _check_always(self, operation):
        assert_log_complete(operation)
        assert_ports_allocated_once()
        assert self.world.probes() == []
        for things in self.world.things().values():
            assert FOREIGN_NAME in things
        assert FOREIGN_NAME not in {call["target"] for call in self.world.calls()}

    def things_of(self, name):
        return sorted(
            (kind, _normalize(thing, name))
            for kind, things in self.world.things().items()
            for thing in things
            if thing.startswith(f"{name}-") or thing == name
        )

    def _rows(self, operation):
        steps = StepRecord.objects.filter(operation=operation).order_by("pk")
        events = Event.objects.filter(operation=operation).order_by("number")
        itself = Operation.objects.filter(pk=operation.pk)
        return [list(rows.values()) for rows in (itself, steps, events)]


def count_effects(calls, name):
    """Count calls, with names, tokens and IDs normalized across runs.

    A repeated compaction is rejected as already done and does not count.
    """
    return Counter(
        (call["verb"], _normalize(call["target"], name), call["outcome"])
        for call in calls
        if call["outcome"] != "compacted"
    )


def _normalize(target, name):
    """Replace names, tokens, IDs and volume suffixes with placeholders."""
    chosen = r"[0-9a-f-]{32,}|\d{15,}|(?<=-data-)[0-9a-f]{6}$"
    return re.sub(chosen, "#", target.replace(name, "…"))


def assert_log_complete(operation):
    """Assert that events are numbered without gaps and end with one final event."""
    rows = Event.objects.filter(operation=operation).order_by("number")
    lines = list(rows.values_list("number", "code"))
    assert [number for number, _ in lines] == list(range(1, len(lines) + 1))
    assert operation.last_event == len(lines)
    ends = [code for _, code in lines if code.startswith("operation_")]
    assert ends == [f"operation_{operation.state}"] == [lines[-1][1]]


def assert_ports_allocated_once():
    allocated = sorted(PortLease.objects.values_list("host", "port", "member"))
    rows = Member.objects.values_list("host", "pk", "client_port", "peer_port")
    wanted = sorted((host, port, pk) for host, pk, *ports in rows for port in ports)
    assert allocated == wanted
    assert len({(host, port) for host, port, _ in allocated}) == len(allocated)


def _open_fifo(fifo, pid):
    """Open the FIFO at which a child hangs; fail if the child exited first."""
    while True:
        try:
            return os.open(fifo, os.O_WRONLY | os.O_NONBLOCK)
        except OSError:  # no reader yet
            ended, _ = os.waitpid(pid, os.WNOHANG)
            assert not ended, "the border was not passed"
            time.sleep(0.005)


def _freeze(pid):
    """Stop a process at a moment when it holds no database locks.

    A frozen process keeps its locks, and only the database could release them.
    """
    while True:
        os.kill(pid, signal.SIGSTOP)
        os.waitpid(pid, os.WUNTRACED)
        if _is_database_unlocked():
            return
        os.kill(pid, signal.SIGCONT)
        time.sleep(0.01)


def _is_database_unlocked():
    conn = connection.copy()
    try:
        with conn.cursor() as cursor:
            if conn.vendor == "sqlite":
                cursor.execute("PRAGMA busy_timeout=0")
                cursor.execute("BEGIN IMMEDIATE")
                cursor.execute("ROLLBACK")
            else:
                cursor.execute("SET lock_timeout = 100")
                cursor.execute("BEGIN")
                cursor.execute("SELECT 1 FROM clusters_operation FOR UPDATE NOWAIT")
                cursor.execute("ROLLBACK")
    except OperationalError:
        return False
    finally:
        conn.close()
    return True
