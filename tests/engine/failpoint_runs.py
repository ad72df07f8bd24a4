"""One failpoint at work: arrange, break, heal, and compare with an undisturbed run.

What a step of a kind does to the pretended world is learned from an undisturbed run,
so that nothing of it is written down twice. The world outlives every worker; its log
says what was done, and how often.
"""

import os
import re
import signal
import threading
from collections import Counter, defaultdict
from contextlib import contextmanager
from datetime import timedelta

from django.db import OperationalError, connection, connections
from django.db.models.functions import Now

from clusters import actions, queries
from clusters.core.plan import StepKind
from clusters.core.request import DiscoveryRequest
from clusters.engine import execute, failpoints, run, sweep
from clusters.engine import runner as a_slice
from clusters.etcd.fake_connection import PretendedMembership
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
    StepKind.COMPACT: "free_space",
    StepKind.DEFRAGMENT: "free_space",
    StepKind.CLEAR_ALARMS: "free_space",
    StepKind.VERIFY_WRITES: "free_space",
    StepKind.COMMIT_OPTIONS: "configure",
    StepKind.COPY_FIRST: "upgrade",
    StepKind.COMMIT_VERSION: "upgrade",
    StepKind.PREPARE_DOWNGRADE: "downgrade",
    StepKind.STOP_MEMBER: "stop",
    StepKind.MOVE_LEADER: "lead",
}
# They leave snapshots on the disk, which is not put back.
CHANGES_WITH_FILES = {
    "snapshot",
    "prove",
    "recover",
    "restore",
    "undo",
    "upgrade",
    "downgrade",
}
REMOVAL_STEPS = {
    StepKind.REMOVE_MEMBER,
    StepKind.REMOVE_VOLUME,
    StepKind.REMOVE_OLD_DATA,
    StepKind.LEAVE_NETWORK,
    StepKind.REMOVE_DNS,
    StepKind.REMOVE_NETWORK,
    StepKind.FORGET_CLUSTER,
}
READ_ONLY_STEPS = {
    StepKind.CHECK_HOST,
    StepKind.CHECK_DISCOVERY,
    StepKind.CHECK_MEMBER,
    StepKind.CHECK_CHANGE,
    StepKind.FORGET_MEMBER,
    StepKind.COMMIT_OPTIONS,
    StepKind.COMMIT_VERSION,
    StepKind.COMMIT_DATA,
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
# What was asked is done by then, and a retry would be refused, or do it once more.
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
# Until all members are written down as they are, a retry makes each anew once more; and
# it begins with a copy of its own.
REPEATED_ON_RETRY = {
    # A retry of Free space defragments every member again.
    *(StepKind.DEFRAGMENT, StepKind.CLEAR_ALARMS, StepKind.VERIFY_WRITES),
    StepKind.SAVE_RUNNING_DATA,
    StepKind.RESTORE_DATA,
    StepKind.COMMIT_OPTIONS,
    StepKind.COMMIT_VERSION,
    StepKind.COPY_FIRST,
    StepKind.PREPARE_DOWNGRADE,
    StepKind.TAKE_OFFLINE_SNAPSHOT,
}
OLD, NEWER, NEWEST = "3.4.45", "3.5.36", "3.6.17"
IMAGES = [f"quay.io/coreos/etcd:v{version}" for version in (OLD, NEWER, NEWEST)]
DNS_IMAGE = "coredns/coredns:1.15.0"
FOREIGN_NAME = "somebody"
CALL_BORDERS = {"before_call", "after_call"}
LOCKED_SECONDS = 0.15
# By course: the same in every world.
BASELINES = {}


def get_scenario_key(kind):
    """What is arranged for a step of the kind: kinds that share it come in the same
    operation, so that one undisturbed run tells of all."""
    groups = (REGISTRY_STEPS, DNS_STEPS, REPLACEMENT_STEPS, REMOVAL_STEPS)
    own = kind if kind in {StepKind.REMOVE_OLD_DATA, StepKind.AWAIT_MEMBER} else None
    return own, CHANGE_BY_STEP.get(kind), *(kind in group for group in groups)


def get_exclusion_reason(kind, border, mode):
    """Why a combination can not exist; nothing when it does."""
    if border in CALL_BORDERS and kind in READ_ONLY_STEPS:
        return "the step only looks: there is no call"
    if mode != "drop":
        return ""
    if border not in CALL_BORDERS:
        return "no answer is awaited there"
    if border == "before_call" and kind in REPEATABLE_STEPS:
        return "a copy or check that is cut off was not done, and is done again"
    return ""


def run_in_child(work):
    """Start a forked process, as a worker's pool does; its pid."""
    pid = os.fork()
    if pid == 0:
        for conn in connections.all(initialized_only=True):
            conn.connection = None  # the parent's: neither used nor closed
        try:
            work()
        finally:
            os._exit(0)
    return pid


def wait_for_status(pid):
    return os.waitpid(pid, 0)[1]


class FailpointRuns:
    """All that the runs of one test share: a world, a database, and strangers in it."""

    def __init__(self, kind, world, folder, helpers):
        self.kind, self.world, self.folder = kind, world, folder
        self.arrange, self.create, self.create_store, self.finish, self.delete = helpers
        self.course = get_scenario_key(kind)
        if self.course not in BASELINES:
            BASELINES[self.course] = self._learn()
        self.learned_name, steps, self.expected, self.things = BASELINES[self.course]
        self.calls = steps[kind]

    def _learn(self):
        """The name in an undisturbed run, what the steps of each kind call, what is
        done in all, and what is there then."""
        operation = self.begin()
        name = operation.cluster_name
        before = len(self.world.calls())
        with self._record_step_calls() as steps:
            assert self.finish(operation).state == "succeeded"
        done = count_effects(self.world.calls()[before:], name)
        assert max(done.values(), default=1) == 1
        return name, steps, done, self.things_of(name)

    @contextmanager
    def _record_step_calls(self):
        """One call after another, so that the log tells which step made it."""
        one_by_one, original = threading.Lock(), execute._apply
        steps = defaultdict(list)

        def act(handler, job, seen):
            with one_by_one:
                before = len(self.world.calls())
                try:
                    return original(handler, job, seen)
                finally:
                    made = self.world.calls()[before:]
                    steps[job.step.kind] += [(c["verb"], c["target"]) for c in made]

        execute._apply = act
        try:
            yield steps
        finally:
            execute._apply = original

    # Arrange

    def begin(self):
        """An operation that waits, in whose course a step of the kind comes."""
        if CHANGE_BY_STEP.get(self.kind) in CHANGES_WITH_FILES:
            self._begin()
        else:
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

    def _ask_for(self, name):
        for image in (*IMAGES, DNS_IMAGE):
            self.world.forget_image(image)
        operation = self.create(name, **self._how(name))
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
            return self._change(name)
        if self.kind == StepKind.AWAIT_MEMBER:
            assert self.finish(operation).state == "succeeded"
            self.world.remove(f"{name}-etcd2")
            sweep.check_clusters()
            return Operation.objects.get(kind="repair", cluster_name=name)
        return operation

    def _change(self, name):
        """The last member leads first, so that the same is done in each run."""
        sweep.check_clusters()
        wanted = CHANGE_BY_STEP[self.kind]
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
            return actions.recover_cluster(ACTOR, name, confirm=name)
        if wanted in {"prove", "restore", "undo"}:
            return self._use_snapshot(name, wanted)
        return self._ask(name, wanted)

    def _use_snapshot(self, name, wanted):
        assert self.finish(actions.take_snapshot(ACTOR, name)).state == "succeeded"
        cluster = Cluster.objects.get(name=name)
        taken = Snapshot.objects.get(cluster_uuid=str(cluster.pk))
        if wanted == "prove":
            return actions.verify_snapshot(ACTOR, taken.pk)
        restore = actions.restore_in_place(ACTOR, taken.pk, confirm=name)
        if wanted == "restore":
            return restore
        assert self.finish(restore).state == "succeeded"
        cluster.refresh_from_db()
        del cluster.earlier["snapshot"]  # so that only its volumes lead back
        cluster.save(update_fields=["earlier"])
        return actions.undo_restore(ACTOR, name, confirm=name)

    def _ask(self, name, wanted):
        if wanted == "align":
            endpoint = queries.cluster_page(name).endpoints[0]
            by_hand = PretendedMembership(self.world.socket, endpoint)
            by_hand.add_learner("http://somebody:2380")
            sweep.check_clusters()
            return actions.change_members(ACTOR, name, ChangeRequest(kind=wanted))
        if wanted == "free_space":
            self.world.fill(f"{name}-etcd2", 10_000_000)
            third = int(queries.cluster_page(name).members[2].id, 16)
            self.world.raise_alarm(f"{name}-etcd1", third)
            return actions.change_members(ACTOR, name, ChangeRequest(kind=wanted))
        if wanted == "configure":
            change_request = ChangeRequest(
                kind=wanted, options={"snapshot_count": 5000}
            )
            return actions.change_members(ACTOR, name, change_request)
        if wanted in {"upgrade", "downgrade"}:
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
        if self.kind == StepKind.PREPARE_DOWNGRADE:
            return {"version": NEWEST}
        return {"version": OLD}

    # Break, and heal

    def go(self, border, mode):
        """Break one run there, let others go on, and look whether all is as it was to
        be."""
        operation = self.begin()
        before = len(self.world.calls())
        getattr(self, f"_{mode}")(operation, border)
        calls = self.world.calls()[before:]
        operation.refresh_from_db()
        if mode == "raise":
            self._check_errored(operation, calls)
        else:
            self._check_succeeded(operation, calls)
        self._check_always(operation)

    def _kill(self, operation, border):
        def work():
            self._arm(border, "kill")
            run.advance_operation(operation.pk)

        status = wait_for_status(run_in_child(work))
        assert os.WIFSIGNALED(status), "the border was not passed"
        assert os.WTERMSIG(status) == signal.SIGKILL
        assert sweep.enqueue_due_operations(run.advance_operation) == 1
        self._finish(operation)

    def _raise(self, operation, border):
        self._arm(border, "raise")
        try:
            run.advance_operation(operation.pk)
        except failpoints.InjectedError:
            pass
        else:
            raise AssertionError("the border was not passed")
        operation.refresh_from_db()
        assert (operation.state, operation.code) == ("errored", "internal_error")
        assert_log_complete(operation)
        if operation.kind == "create":
            self._finish(self.delete(operation.cluster_name))
        elif (
            operation.cluster is not None and (self.kind, border) not in NO_RETRY_NEEDED
        ):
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
        """Shorter patience on SQLite: a second of its own would hide the outage."""
        self._arm(border, f"database:{LOCKED_SECONDS}")
        if connection.vendor == "sqlite":
            with connection.cursor() as cursor:
                cursor.execute("PRAGMA busy_timeout=20")
        run.advance_operation(operation.pk)
        self._check_passed()
        connection.close()
        self._finish(operation)

    def _hang(self, operation, border):
        """Frozen, heartbeat and all, until another has finished its work."""
        fifo = self.folder / operation.cluster_name
        os.mkfifo(fifo)
        pid = run_in_child(lambda: self._sleep(operation, border, fifo))
        gate = _open_fifo(fifo, pid)
        try:
            _freeze(pid)
            # So much time has passed; it may not be told by this machine's clock.
            expired = Operation.objects.filter(pk=operation.pk)
            assert expired.update(lease_until=Now() - timedelta(seconds=1))
            assert run.advance_operation(operation.pk)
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
        """In the child: nobody is between the fence and its call when it freezes."""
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
        run.advance_operation(operation.pk)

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

    # What must hold

    def _check_succeeded(self, operation, calls):
        name = operation.cluster_name
        done = count_effects(calls, name)
        if self.kind == StepKind.DEFRAGMENT:
            # etcd does not record a defragmentation, so an interrupted one is repeated.
            repeated = done - self.expected
            assert [call[0] for call in repeated.elements()] in (
                [],
                ["member_defragment"],
            )
            done -= repeated
        assert done == self.expected, (done - self.expected, self.expected - done)
        assert (operation.state, operation.owner) == ("succeeded", "")
        assert self.things_of(name) == self.things
        rows = Cluster.objects.filter(name=name)
        assert rows.count() == (self.kind not in REMOVAL_STEPS)
        tokens = DiscoveryToken.objects.filter(cluster_name=name)
        states = list(tokens.values_list("state", flat=True))
        assert states == (["used"] if self.kind in REGISTRY_STEPS else [])

    def _check_errored(self, operation, calls):
        """Nothing was done twice, and the way out led where it leads: what was to be
        made is taken back by a delete, and what was begun else is ended by a retry."""
        name = operation.cluster_name
        assert operation.state == "errored"
        done = count_effects(calls, name)
        often = max(done.values(), default=1)
        assert often == 1 or (often == 2 and self.kind in REPEATED_ON_RETRY), done
        is_there = operation.kind not in {"create", "delete"}
        assert self.things_of(name) == (self.things if is_there else [])
        assert Cluster.objects.filter(name=name).count() == is_there
        held = DiscoveryToken.objects.filter(cluster_name=name, state="in_use")
        assert not held.exists()

    def _check_always(self, operation):
        assert_log_complete(operation)
        assert_ports_allocated_once()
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
    """What was called how often, with names, tokens and IDs as in every other run.

    Whoever compacts again is told that nothing was left to do.
    """
    return Counter(
        (call["verb"], _normalize(call["target"], name), call["outcome"])
        for call in calls
        if call["outcome"] != "compacted"
    )


def _normalize(target, name):
    """With names, tokens, IDs and marks of volumes as in every other run."""
    chosen = r"[0-9a-f-]{32,}|\d{15,}|(?<=-data-)[0-9a-f]{6}$"
    return re.sub(chosen, "#", target.replace(name, "…"))


def assert_log_complete(operation):
    """Numbers without a gap; the end is said once, and last."""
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
    """The pipe at which a child hangs; AssertionError when it ended before."""
    pause = threading.Event()
    while True:
        try:
            return os.open(fifo, os.O_WRONLY | os.O_NONBLOCK)
        except OSError:  # nobody reads yet
            ended, _ = os.waitpid(pid, os.WNOHANG)
            assert not ended, "the border was not passed"
            pause.wait(0.005)


def _freeze(pid):
    """Stop a process at a moment when it holds nothing of the database.

    A frozen process keeps its locks, which only the database could take from it.
    """
    pause = threading.Event()
    while True:
        os.kill(pid, signal.SIGSTOP)
        os.waitpid(pid, os.WUNTRACED)
        if _is_database_unlocked():
            return
        os.kill(pid, signal.SIGCONT)
        pause.wait(0.01)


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
