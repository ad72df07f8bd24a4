"""Operations under worker crashes, bugs, lost responses and outages."""

import os

import pytest
from django.db import OperationalError

from clusters import actions
from clusters.core.errors import Unavailable
from clusters.core.request import DiscoveryRequest
from clusters.core.text import say
from clusters.drivers.memory import MemoryDriver
from clusters.engine import failpoints
from clusters.engine.lease import takeover
from clusters.engine.operations import dispatch, transitions
from clusters.models import Operation
from tests.engine.conftest import ACTOR
from tests.engine.failpoint_runs import DNS_IMAGE, IMAGES, run_in_child, wait_for_status


def advance_with_failpoint(operation, failpoint, mode):
    def work():
        failpoints._ARMED[failpoint] = mode
        dispatch.advance_operation(operation.pk)

    return wait_for_status(run_in_child(work))


def test_repeated_crashes_end_in_needs_operator(create, world):
    operation = create()
    # Parallel steps may finish meanwhile, and each resets the crash count. The size of
    # the plan limits how often.
    for _ in range(dispatch.MAX_CRASHES * 20):
        status = advance_with_failpoint(operation, "create_network.before_call", "kill")
        takeover.release_abandoned_operations()
        if not os.WIFSIGNALED(status):
            break
    operation.refresh_from_db()
    assert (operation.state, operation.code) == ("needs_operator", "poison")


def test_redelivered_message_takes_over_without_the_sweep(create, finish, world):
    operation = create()
    advance_with_failpoint(operation, "create_network.before_call", "kill")
    held = Operation.objects.get(pk=operation.pk)
    assert held.owner
    assert dispatch.advance_operation(operation.pk)
    assert Operation.objects.get(pk=operation.pk).fence == held.fence + 1
    assert finish(operation).state == "succeeded"
    assert max(world.counts().values()) == 1


def test_bug_ends_as_an_internal_error(create, monkeypatch):
    operation = create()
    monkeypatch.setitem(failpoints._ARMED, "create_network.before_call", "raise")
    with pytest.raises(failpoints.InjectedError):
        dispatch.advance_operation(operation.pk)
    operation.refresh_from_db()
    assert (operation.state, operation.code) == ("errored", "internal_error")


@pytest.mark.parametrize(
    "verb", ["create_network", "create_volume", "create_instance", "start_instance"]
)
def test_lost_response_does_not_repeat_the_call(create, finish, world, verb):
    world.drop_answer(verb)
    assert finish(create()).state == "succeeded"
    assert max(world.counts().values()) == 1


def test_name_taken_by_a_pending_call_is_waited_for(create, finish, world):
    """An engine does this while a killed worker's call is still in progress."""
    world.refuse("create_instance", code="name_taken")
    assert finish(create()).state == "succeeded"


def test_database_outage_in_the_final_check_is_tolerated(create, finish, monkeypatch):
    answers = iter([OperationalError("the database system is starting up")])
    observe = transitions.full_check.observe_cluster

    def patched_observe(*args):
        for error in answers:
            raise error
        return observe(*args)

    monkeypatch.setattr(transitions.full_check, "observe_cluster", patched_observe)
    assert finish(create()).state == "succeeded"


def test_engine_outage_during_planning_is_tolerated(create, finish, monkeypatch):
    error = Unavailable(say("away"), code="host_unreachable")
    busy_ports = MemoryDriver.busy_ports
    answers = iter([error])

    def ask(*args):
        for error in answers:
            raise error
        return busy_ports(*args)

    monkeypatch.setattr(MemoryDriver, "busy_ports", ask)
    assert finish(create()).state == "succeeded"
    assert not list(answers), "it was asked"


def test_engine_outage_at_a_timeout_is_not_an_internal_error(
    create, finish, monkeypatch, settings, world
):
    settings.PANEL_BOOTSTRAP_SECONDS = 1
    world.form_after(600)
    requested = []

    def log_tail(driver, name, lines):
        requested.append(name)
        raise Unavailable(say("away"), code="host_unreachable")

    monkeypatch.setattr(MemoryDriver, "log_tail", log_tail)
    progress = finish(create())
    assert (progress.state, progress.code) == ("failed", "quorum_timeout")
    assert requested


def test_retry_keeps_the_addresses_of_the_existing_network(
    create, finish, monkeypatch, world
):
    for image in (*IMAGES, DNS_IMAGE):
        world.offer_image(image)
    zone = DiscoveryRequest(domain="ex.test")
    operation = create(version="3.5.36", bootstrap="dns_srv", discovery=zone)
    monkeypatch.setitem(failpoints._ARMED, "create_dns.before_intent", "raise")
    with pytest.raises(failpoints.InjectedError):
        dispatch.advance_operation(operation.pk)
    progress = finish(actions.retry_operation(ACTOR, operation.pk))
    assert progress.state == "succeeded", progress
