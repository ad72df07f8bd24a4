"""Repeated and conflicting user requests, from forms and REST down to the engine.

The Docker engine is fake; forms, REST and the worker are real.
"""

import pytest
from django.test import Client

from clusters import actions
from clusters.engine import sweep
from clusters.engine.operations import dispatch
from clusters.models import Cluster, Host, Operation
from tests.engine.conftest import create, delete, finish, host, shared_world, world
from tests.engine.operations.test_cancel import start_in_a_thread
from tests.up.panels import until

__all__ = ["create", "delete", "finish", "host", "shared_world", "world"]
pytestmark = pytest.mark.django_db(transaction=True)
NOTHING = {"instances": [], "volumes": [], "networks": []}
DELETE_URL = "/api/v1/clusters/a/?confirm=a"


@pytest.fixture
def browser(ann):
    client = Client()
    client.force_login(ann)
    return client


@pytest.fixture
def program(ann):
    """Return an API client with a token of the same user."""
    token = actions.create_token("ann", "test")
    return Client(headers={"Authorization": f"Bearer {token}"})


@pytest.fixture
def repairing(create, finish, world):
    """Return the pending repair of a cluster with one member down."""
    finish(create())
    world.remove("a-etcd2")
    sweep.check_clusters()
    return Operation.objects.get(kind="repair")


def press_delete(browser, **answers):
    sent = {"confirm": "a", "generation": "1", "key": "k", **answers}
    return browser.post("/clusters/a/delete/", sent)


def test_double_click_and_api_retry_are_idempotent(
    browser, program, create, finish, world
):
    finish(create())
    pressed = {press_delete(browser).headers["Location"] for _ in range(2)}
    assert len(pressed) == 1
    finish(Operation.objects.get(kind="delete"))
    again = press_delete(browser)
    assert again.headers["Location"] in pressed
    finish(create())
    answers = [
        program.delete(DELETE_URL, headers={"Idempotency-Key": "again"})
        for _ in range(2)
    ]
    assert [answer.status_code for answer in answers] == [202, 202]
    assert answers[0].json() == answers[1].json()
    assert Operation.objects.filter(kind="delete").count() == 2


def test_second_operator_is_told_who_was_first(browser, program, create, finish):
    finish(create())
    first = press_delete(browser)
    answer = program.delete(DELETE_URL)
    assert answer.status_code == 409
    body = answer.json()
    assert (body["code"], body["kind"], body["actor"]) == (
        "operation_running",
        "delete",
        "ann",
    )
    assert body["operation"] in first.headers["Location"]
    assert {"steps_done", "steps_total", "created_at"} <= set(body)


def test_stale_form_is_shown_again_after_a_change(browser, program, create, finish):
    finish(create())
    changed = program.patch(
        "/api/v1/clusters/a/", {"hands_off": True}, content_type="application/json"
    )
    assert changed.status_code == 200
    page = press_delete(browser)
    assert page.status_code == 409
    assert "has changed since this form was opened" in page.content.decode()
    stale = program.delete(f"{DELETE_URL}&generation=1")
    assert stale.json()["difference"]["generation"] == {"yours": 1, "now": 2}
    assert not Operation.objects.filter(kind="delete").exists()


@pytest.mark.parametrize("interface", ["form", "rest"])
def test_a_delete_in_the_middle_of_a_create_leaves_nothing(
    interface, browser, program, create, finish, world
):
    world.form_after(30)
    operation = create()
    worker = start_in_a_thread(operation)
    until(lambda: len(world.things()["instances"]) == 3)
    if interface == "form":
        press_delete(browser)
    else:
        answer = program.delete(f"{DELETE_URL}&snapshot=false").json()
        assert answer["operation"] == str(operation.pk)
    worker.join(120)
    assert finish(operation).state == "cancelled"
    assert Operation.objects.count() == 1
    assert world.things() == NOTHING
    assert not Cluster.objects.exists()


@pytest.mark.parametrize("interface", ["form", "rest"])
def test_delete_preempts_a_pending_repair(
    interface, browser, program, repairing, finish, world
):
    if interface == "form":
        press_delete(browser)
    else:
        assert program.delete(DELETE_URL).status_code == 202
    repairing.refresh_from_db()
    assert repairing.state == "cancelled"
    assert not dispatch.advance_operation(repairing.pk)
    assert finish(Operation.objects.get(kind="delete")).state == "succeeded"
    assert world.things() == NOTHING


def test_delete_waits_for_the_current_call_of_a_repair(
    browser, repairing, finish, world
):
    world.hang("create_instance", 120.0)
    worker = start_in_a_thread(repairing)
    until(lambda: world.hanging() == 1)
    press_delete(browser)
    deleting = Operation.objects.get(kind="delete")
    world.let_go()
    worker.join(120)
    assert Operation.claimable().filter(pk=deleting.pk).exists()
    assert finish(deleting).state == "succeeded"
    assert world.things() == NOTHING
    repairing.refresh_from_db()
    assert repairing.state == "cancelled"


def test_host_with_members_cannot_be_deleted_in_the_admin(
    create, finish, django_user_model
):
    finish(create())
    root = django_user_model.objects.create_superuser("root")
    client = Client()
    client.force_login(root)
    page = f"/admin/clusters/host/{Host.objects.get().pk}/delete/"
    shown = client.get(page).content.decode()
    assert "Cannot delete host" in shown
    assert all(f"etcd{number}" in shown for number in (1, 2, 3))
    client.post(page, {"post": "yes"})
    assert Host.objects.exists()


def test_disabled_user_is_locked_out_but_their_operation_runs(
    browser, program, ann, create, finish, world
):
    finish(create())
    press_delete(browser)
    ann.is_active = False
    ann.save()
    assert program.get("/api/v1/clusters/").status_code == 401
    assert browser.get("/api/v1/clusters/").status_code in {401, 403}
    assert "/accounts/login/" in browser.get("/").headers["Location"]
    operation = Operation.objects.get(kind="delete")
    assert finish(operation).state == "succeeded"
    assert operation.actor_name == "ann"
    assert world.things() == NOTHING


def test_delete_dialog_names_the_data_of_its_own_cluster(
    browser, program, create, finish, world
):
    finish(create("a"))
    finish(create("b", size=1))
    shown = browser.get("/clusters/b/delete/").content.decode()
    assert "b-etcd1-data" in shown
    assert "a-etcd1-data" not in shown
    page = browser.post("/clusters/b/delete/", {"confirm": "a", "generation": "1"})
    assert page.status_code == 422
    assert program.delete("/api/v1/clusters/b/?confirm=a").status_code == 400
    assert not Operation.objects.filter(kind="delete").exists()
    assert len(world.things()["volumes"]) == 4
