"""`cancel_operation` and `retry_operation`: by ID, or by the name of a cluster."""

import pytest

from clusters.models import Cluster, Operation


def test_a_create_is_cancelled_and_leaves_nothing(manage, create, worker, world):
    world.form_after(60)
    create()
    done = manage("cancel_operation", "a", "--wait")
    assert (done.code, done.err) == (0, "")
    assert done.out.splitlines()[-1] == "create of a: cancelled."
    assert world.things() == {"instances": [], "volumes": [], "networks": []}
    assert not Cluster.objects.exists()


def test_cancel_without_wait_prints_the_operation(manage, create):
    create()
    operation = Operation.objects.get()
    done = manage("cancel_operation", str(operation.pk)[:8])
    assert done.out == f"Cancelling: create of a.\noperation {operation.pk}\n"
    operation.refresh_from_db()
    assert operation.cancel_requested_at
    answer = manage("cancel_operation", "a", "--json").json()
    assert answer["operation"] == str(operation.pk)


def test_finished_operation_cannot_be_cancelled(manage, create):
    create()
    Operation.objects.update(state="succeeded")
    done = manage("cancel_operation", "a")
    assert done.code == 3
    assert "succeeded" in done.err


def test_failed_create_succeeds_on_retry(manage, create, worker, world):
    world.add_volume("a-etcd1-data")
    assert create("--wait").code == 1
    world.remove("a-etcd1-data")
    done = manage("retry_operation", "a", "--wait")
    assert (done.code, done.err) == (0, "")
    assert "a: All members are serving." in done.out
    assert Operation.objects.count() == 2


def test_succeeded_operation_cannot_be_retried(manage, create):
    create()
    Operation.objects.update(state="succeeded")
    done = manage("retry_operation", "a", "--json")
    assert (done.code, done.json()["code"]) == (3, "nothing_to_retry")


@pytest.mark.parametrize("name", ["cancel_operation", "retry_operation"])
def test_unknown_operation_is_bad_input(manage, db, name):
    done = manage(name, "nix")
    assert done.code == 2
    assert done.err.startswith("operation: There is no operation nix")
