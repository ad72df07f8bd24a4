"""Pausing operations that change one member at a time, through the API."""

import pytest
from django.db.models.functions import Now

from clusters.models import Operation
from tests.api.test_operations import add_steps

ACTIONS = ("pause", "resume", "take-back")


@pytest.fixture
def log(api, create):
    """Create an upgrade operation that has just started."""
    log = create("shop")
    add_steps(log)
    rows = Operation.objects.filter(pk=log.operation.pk)
    members = [{"name": "etcd1"}, {"name": "etcd2"}]
    rows.update(kind="upgrade", plan={"spec": {"members": members}})
    log.operation.steps.update(host="docker")
    return log


def pause_after_first_member(log):
    """Write what the worker stores when it pauses after the first member."""
    log.step(0, state="succeeded")
    Operation.objects.filter(pk=log.operation.pk).update(
        paused_at=Now(), touched=True, state="running", deadline=None
    )


def test_pause_and_resume_are_idempotent(api, log):
    for _ in range(2):
        response = api.post(f"{log.path}/pause/")
        assert response.status_code == 202
        assert response.headers["Location"] == f"/api/v1{log.path}/"
    found = api.found(f"{log.path}/")
    assert (found["is_pausing"], found["can_pause"]) == (True, False)
    assert found["paused_at"] is None
    pause_after_first_member(log)
    found = api.found(f"{log.path}/")
    assert (found["state"], found["is_pausing"]) == ("running", False)
    assert found["paused_at"]
    assert found["paused_by"]
    assert found["how_far"] == "Members on the new version: 1 of 2."
    assert (found["latest_member"], found["can_resume"]) == ("etcd1", True)
    for _ in range(2):
        assert api.post(f"{log.path}/resume/").status_code == 202
    found = api.found(f"{log.path}/")
    assert (found["paused_at"], found["paused_by"], found["can_pause"]) == (
        None,
        "",
        True,
    )
    codes = [e["code"] for e in api.found(f"{log.path}/events/")["results"]]
    assert codes.count("pause_asked") == codes.count("resumed") == 1


def test_member_can_be_rolled_back_while_paused(api, log):
    assert api.post(f"{log.path}/take-back/").json()["code"] == "not_paused"
    api.post(f"{log.path}/pause/")
    pause_after_first_member(log)
    assert api.post(f"{log.path}/take-back/").status_code == 202
    response = api.post(f"{log.path}/resume/")
    assert (response.status_code, response.json()["code"]) == (409, "taking_back")


@pytest.mark.parametrize("act", ACTIONS)
def test_finished_operation_is_rejected(api, log, act):
    log.end()
    response = api.post(f"{log.path}/{act}/")
    assert (response.status_code, response.json()["code"]) == (409, "operation_over")


def test_a_create_cannot_be_paused_and_says_why(api, create):
    log = create("shop")
    response = api.post(f"{log.path}/pause/")
    assert (response.status_code, response.json()["code"]) == (409, "cannot_pause")
    assert "Only rolling operations" in response.json()["detail"]
    assert not api.found(f"{log.path}/")["can_pause"]


def test_conflict_says_who_paused_the_operation(api, log):
    api.post(f"{log.path}/pause/")
    pause_after_first_member(log)
    response = api.send("DELETE", "/clusters/shop/?confirm=shop")
    assert response.status_code == 409
    assert "has paused upgrade of shop" in response.json()["detail"]
