import pytest
from django.utils import timezone

from clusters import actions
from clusters.actions.provisioning import deletion as asked
from clusters.core.errors import ConflictError, NotFoundError, SpecError
from clusters.models import Cluster, Operation
from tests.support.builders import cluster_row, end, make_actor, operation_row
from tests.support.environment.racing import run_concurrently

pytestmark = [pytest.mark.django_db, pytest.mark.quick]


def test_delete_only_queues_an_operation(delete, docker):
    cluster = cluster_row()
    operation = delete()
    assert (operation.kind, operation.state) == ("delete", "queued")
    assert operation.cluster == cluster
    assert Cluster.objects.exists()


@pytest.mark.parametrize("confirm", ["", "b", "A", "a "])
def test_delete_requires_the_name_as_confirmation(confirm, delete, docker):
    cluster_row()
    with pytest.raises(SpecError) as error:
        delete(confirm=confirm)
    (problem,) = error.value.problems
    assert (problem.field, problem.code) == ("confirm", "not_confirmed")
    assert str(problem.text) == "Type a to confirm: its data will be deleted."
    assert not Operation.objects.exists()


def test_deleting_an_unknown_cluster_is_not_found(delete):
    with pytest.raises(NotFoundError) as error:
        delete("gone")
    assert error.value.code == "no_such_cluster"
    assert str(error.value) == "There is no cluster named gone."


def test_stale_form_is_rejected_with_the_difference(delete, docker):
    cluster_row(generation=3, hands_off=True)
    with pytest.raises(ConflictError) as error:
        delete(generation=2)
    assert error.value.code == "stale_form"
    assert str(error.value) == "a has changed since this form was opened."
    assert error.value.extra == {
        "difference": {
            "generation": {"yours": 2, "now": 3},
            "hands_off": {"now": True},
        }
    }
    assert delete(generation=3).kind == "delete"


def test_delete_during_create_cancels_the_create(create, delete, bob):
    creating = create()
    cancelled = delete(by=bob)
    assert cancelled.pk == creating.pk
    assert cancelled.cancel_requested_at is not None
    assert cancelled.cancel_actor == "bob"
    assert Operation.objects.count() == 1


@pytest.mark.parametrize("kind", ["delete", "repair"])
def test_delete_during_another_operation_is_a_conflict(kind, delete, docker):
    cluster_row()
    running = operation_row(kind=kind)
    with pytest.raises(ConflictError) as error:
        delete()
    assert error.value.code == "operation_running"
    assert error.value.extra["operation"] == str(running.pk)


def test_a_cluster_whose_create_failed_can_be_deleted(create, delete):
    end(create(), "needs_operator")
    assert delete().kind == "delete"


@pytest.mark.django_db(transaction=True)
def test_concurrent_deletes_create_one_operation(delete, docker):
    cluster_row()
    outcomes = run_concurrently(10, lambda _: delete())
    made = [one for one in outcomes if isinstance(one, Operation)]
    assert len(made) == Operation.objects.count() == 1
    others = {type(one) for one in outcomes if not isinstance(one, Operation)}
    assert others == {ConflictError}


# Pausing automatic repair


def test_pausing_repair_increments_the_generation(ann, docker):
    cluster_row()
    changed = actions.set_repair_paused(
        make_actor(ann), "a", hands_off=True, generation=1
    )
    assert (changed.hands_off, changed.generation) == (True, 2)
    changed = actions.set_repair_paused(make_actor(ann), "a", hands_off=False)
    assert (changed.hands_off, changed.generation) == (False, 3)


def test_pausing_repair_with_a_stale_form_is_rejected(ann, docker):
    cluster_row(generation=2)
    with pytest.raises(ConflictError) as error:
        actions.set_repair_paused(make_actor(ann), "a", hands_off=True, generation=1)
    assert error.value.code == "stale_form"
    assert not Cluster.objects.get().hands_off


def test_pausing_repair_of_an_unknown_cluster_is_not_found(ann):
    with pytest.raises(NotFoundError):
        actions.set_repair_paused(make_actor(ann), "gone", hands_off=True)


@pytest.mark.django_db(transaction=True)
def test_concurrent_changes_of_one_generation_apply_once(ann, docker):
    cluster_row()

    def change(_):
        return actions.set_repair_paused(
            make_actor(ann), "a", hands_off=True, generation=1
        )

    outcomes = run_concurrently(6, change)
    assert sum(isinstance(one, Cluster) for one in outcomes) == 1
    assert sum(isinstance(one, ConflictError) for one in outcomes) == 5
    assert Cluster.objects.get().generation == 2


@pytest.mark.django_db(transaction=True)
def test_delete_racing_with_another_delete_is_not_found(delete, docker, monkeypatch):
    cluster_row()
    refuse_old = asked.require_generation

    def then_it_goes(cluster, generation):
        refuse_old(cluster, generation)
        Cluster.objects.filter(pk=cluster.pk).delete()

    monkeypatch.setattr(asked, "require_generation", then_it_goes)
    with pytest.raises(NotFoundError):
        delete()
    assert not Operation.objects.exists()


def test_delete_racing_with_a_finished_cancel_still_deletes(
    delete, docker, monkeypatch
):
    cluster_row()
    running = operation_row(cancel_requested_at=timezone.now())
    end(Operation.objects.get(pk=running.pk), "cancelled")
    monkeypatch.setattr(asked, "get_active_operation", lambda name: running)
    assert (delete().kind, Cluster.objects.count()) == ("delete", 1)
