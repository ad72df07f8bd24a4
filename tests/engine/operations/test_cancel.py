import threading

import pytest
from django.db import connection

from clusters import actions
from clusters.core.errors import ConflictError
from clusters.drivers.memory import MemoryDriver
from clusters.engine import wiring
from clusters.engine.operations import dispatch, transitions
from clusters.models import Cluster, Operation
from tests.engine.conftest import ACTOR
from tests.up.panels import FOREVER, TIMEOUT_SECONDS, until

NOTHING = {"instances": [], "volumes": [], "networks": []}


def start_in_a_thread(operation):
    def work():
        try:
            dispatch.advance_operation(operation.pk)
        finally:
            connection.close()

    thread = threading.Thread(target=work)
    thread.start()
    return thread


def test_pending_create_is_cancelled_without_changes(create, finish, world):
    operation = create()
    actions.cancel_operation(ACTOR, operation.pk)
    progress = finish(operation)
    assert (progress.state, progress.code) == ("cancelled", "cancelled")
    assert world.counts() == {}
    assert not Cluster.objects.exists()


def test_running_create_is_cancelled_and_rolled_back(create, finish, world):
    world.form_after(600)
    operation = create()
    worker = start_in_a_thread(operation)
    until(lambda: len(world.things()["instances"]) == 3)
    actions.cancel_operation(ACTOR, operation.pk)
    worker.join()
    progress = finish(operation)
    assert progress.state == "cancelled"
    assert "(command) cancelled it" in progress.explanation
    assert world.things() == NOTHING
    assert not Cluster.objects.exists()


def test_stalled_pull_is_cancelled_promptly(create, finish, world, monkeypatch):
    monkeypatch.setitem(MemoryDriver.__init__.__kwdefaults__, "stall_seconds", FOREVER)
    wiring._driver.cache_clear()
    world.offer_image("quay.io/coreos/etcd:v3.4.45", stall=True)
    operation = create(version="3.4.45")
    worker = start_in_a_thread(operation)
    until(lambda: operation.steps.filter(kind="pull_image", state="running"))
    actions.cancel_operation(ACTOR, operation.pk)
    worker.join(TIMEOUT_SECONDS)
    assert not worker.is_alive()
    assert finish(operation).state == "cancelled"
    assert world.things() == NOTHING


def test_deleting_a_cluster_that_is_being_created_cancels_the_create(
    create, finish, world
):
    operation = create()
    assert actions.delete_cluster(ACTOR, "a", confirm="a").pk == operation.pk
    assert finish(operation).state == "cancelled"


def test_delete_during_a_failing_create_overrides_keep(
    create, finish, world, monkeypatch
):
    """The delete arrives after a member failed, just before the operation ends."""
    world.die_on_start("a-etcd2", ["panic: out of range"], times=99)
    operation = create(keep_on_failure=True)
    settle = transitions.apply_next_move

    def settle_late(*args, **how):
        if not Operation.objects.get(pk=operation.pk).cancel_requested_at:
            actions.delete_cluster(ACTOR, "a", confirm="a", snapshot=False)
        return settle(*args, **how)

    monkeypatch.setattr(transitions, "apply_next_move", settle_late)
    assert finish(operation).state == "cancelled"
    assert world.things() == NOTHING
    assert not Cluster.objects.exists()


def test_delete_cannot_be_cancelled_once_it_removed_something(
    create, finish, delete, world
):
    finish(create())
    world.hang("remove_instance", 600.0)
    operation = delete()
    worker = start_in_a_thread(operation)
    until(lambda: Operation.objects.get(pk=operation.pk).touched and world.hanging())
    actions.cancel_operation(ACTOR, operation.pk)
    until(lambda: operation.events.filter(code="too_late_to_cancel").exists())
    world.let_go()
    worker.join()
    progress = finish(operation)
    assert progress.state == "succeeded"


def test_finished_operation_cannot_be_cancelled(create, finish):
    operation = create()
    finish(operation)
    with pytest.raises(ConflictError, match="already ended"):
        actions.cancel_operation(ACTOR, operation.pk)
