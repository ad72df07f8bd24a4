"""Records the kinds of operation twice: just planned, and interrupted halfway.

COMMIT=abc1234 python -m pytest tests/promises/journals/record.py
"""

import os
from datetime import timedelta

import pytest

from clusters import actions, queries
from clusters.actions.provisioning.hand_over import hand_over_cluster
from clusters.engine import failpoints, sweep
from clusters.engine.operations import dispatch
from clusters.engine.operations.step_runner import StepRunner
from clusters.etcd.fake_connection import FakeMembership
from clusters.models import Cluster, Host, Operation, Snapshot, StepRecord
from clusters.models.operation import OperationKind
from tests.engine.conftest import ACTOR
from tests.engine.failpoint_runs import IMAGES, run_in_child, wait_for_status
from tests.engine.move_helpers import add_targets, request_move
from tests.promises.journals.stored import dump, outcome
from tests.promises.long_lived import sitecustomize  # noqa: F401 (for its effect)
from tests.promises.stored import read_recording, recording_path, write_recording

CHANGE_FIELDS = {
    "remove": {"member": "etcd3"},
    "stop": {"member": "etcd3"},
    "start": {"member": "etcd3"},
    "lead": {"member": "etcd2"},
    "resize": {"size": 5},
    "bind": {"bind_address": "127.0.0.2"},
    "configure": {"options": {"snapshot_count": 5000}},
}
# The change that must have succeeded before.
FIRST_STAGES = {
    "finish_tls": "enable_tls",
    "undo_tls": "enable_tls",
    "finish_rotation": "rotate_ca",
    "undo_rotation": "rotate_ca",
}
WITH_TLS = {"rotate_ca", "finish_rotation", "undo_rotation", "replace_ca"}
# The fake engine has no keys and no external clusters.
NEED_REAL_ETCD = {
    *("restore_keys", "import_keys", "rewind"),
    *("connect", "disconnect", "rehearse"),
}
CASES = [
    *(kind for kind in OperationKind.values if kind not in NEED_REAL_ETCD),
    *("restore_as_new", "undo", "hand_over", "clone"),
]


class Requests:
    """Factory for operations on cluster `a`, including their prerequisites."""

    def __init__(self, world, create, finish):
        self.world, self._create, self._finish = world, create, finish

    def ask(self, case):
        if case in FIRST_STAGES:
            self.done(self.change(FIRST_STAGES[case]))
        return getattr(self, case)() if hasattr(self, case) else self.change(case)

    def done(self, operation):
        assert self._finish(operation).state == "succeeded"
        sweep.check_clusters()

    def change(self, kind):
        sweep.check_clusters()
        change_request = queries.ChangeRequest(kind=kind, **CHANGE_FIELDS.get(kind, {}))
        return actions.change_members(
            ACTOR,
            "a",
            change_request,
            accept=["size_even", "closes_http", "drops_certificates", "breaks_quorum"],
            confirm=change_request.member or "a",
        )

    def create(self):
        return self._create("b")

    def delete(self):
        return actions.delete_cluster(ACTOR, "a", confirm="a", snapshot=True)

    def repair(self):
        self.world.remove("a-etcd2")
        sweep.check_clusters()
        return Operation.objects.get(kind="repair")

    def replace(self):
        return actions.replace_member(ACTOR, "a", "etcd2", accept=["member_not_lost"])

    def move(self):
        add_targets(self.world, 1)
        Host.objects.update(address="")  # the socket's path differs in each test
        return request_move("etcd1", accept=["no_tls", "breaks_quorum"], confirm="a")

    def clean_up(self):
        self.done(self.replace())
        (old,) = Cluster.objects.get().old_data
        Cluster.objects.update(old_data=[old | {"since": "2020-01-01T00:00:00+00:00"}])
        sweep.check_clusters()
        return Operation.objects.get(kind="clean_up")

    def align(self):
        endpoint = queries.cluster_page("a").endpoints[0]
        FakeMembership(self.world.socket, endpoint).add_learner("http://x:2380")
        return self.change("align")

    def start(self):
        self.done(self.change("stop"))
        return self.change("start")

    def start_cluster(self):
        self.done(self.change("stop_cluster"))
        return self.change("start_cluster")

    def hand_over(self):
        return hand_over_cluster(ACTOR, "a", confirm="a", accept=["hand_over"])

    def clear_alarms(self):
        member = queries.cluster_page("a").members[2]
        self.world.raise_alarm("a-etcd1", int(member.id, 16))
        return self.change("clear_alarms")

    def snapshot(self):
        return actions.take_snapshot(ACTOR, "a")

    def taken(self):
        self.done(self.snapshot())
        return Snapshot.objects.get().pk

    def prove(self):
        return actions.verify_snapshot(ACTOR, self.taken())

    def restore(self):
        return actions.restore_in_place(ACTOR, self.taken(), confirm="a")

    def restore_as_new(self):
        return actions.restore_as_new(ACTOR, self.taken(), "b")

    def clone(self):
        return actions.clone_cluster(ACTOR, "a", "b")

    def undo(self):
        self.done(self.restore())
        return actions.undo_restore(ACTOR, "a", confirm="a")

    def recover(self):
        for thing in ("a-etcd1", "a-etcd1-data", "a-etcd2", "a-etcd2-data"):
            self.world.remove(thing)
        sweep.check_clusters()
        return actions.recover_cluster(ACTOR, "a", confirm="a")


@pytest.fixture(scope="module")
def journals():
    name = f"journals-{os.environ['COMMIT']}"
    found = read_recording(name) if recording_path(name).exists() else {}
    yield found
    write_recording(name, found)


@pytest.fixture(autouse=True)
def _recording(server):
    server.record()


@pytest.fixture
def planned(case, world, create, finish, monkeypatch):
    monkeypatch.setattr(sweep, "ENGINE_GRACE_PERIOD", timedelta(0))
    for image in IMAGES:
        world.offer_image(image)
    requests = Requests(world, create, finish)
    requests.done(create(version="3.6.17", tls=case in WITH_TLS))
    operation = requests.ask(case)
    with monkeypatch.context() as patch:
        patch.setattr(StepRunner, "work", lambda self: self.journal.park(0))
        dispatch.advance_operation(operation.pk)
    return operation


def kill_halfway(operation, finish):
    steps = list(StepRecord.objects.filter(operation=operation).order_by("seq"))

    def work():
        failpoints._ARMED[f"{steps[len(steps) // 2].kind}.after_record"] = "kill"
        finish(operation)

    assert os.WIFSIGNALED(wait_for_status(run_in_child(work)))
    Operation.objects.filter(pk=operation.pk).update(owner="", lease_until=None)


@pytest.mark.parametrize("case", CASES)
def test_record(case, planned, journals, server, finish, tmp_path):
    moments = {"planned": dump(planned, server, tmp_path)}
    kill_halfway(planned, finish)
    moments["halfway"] = dump(planned, server, tmp_path)
    assert finish(planned).state == "succeeded"
    journals[case] = moments | {"outcome": outcome()}
