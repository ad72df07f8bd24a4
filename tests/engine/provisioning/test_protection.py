"""A protected cluster refuses every way to delete or disconnect it."""

import pytest
import yaml

from clusters import actions
from clusters.actions.external.disconnect import disconnect_cluster
from clusters.actions.rollouts.requests import apply_file
from clusters.core.errors import ConflictError
from clusters.core.external.settings import ConnectionSettings
from clusters.core.plan import StepKind
from clusters.engine.operations import dispatch, executor
from clusters.models import AuditEntry, Cluster, Operation
from clusters.queries.rollouts.definitions import export_definition
from tests.api.conftest import api, token, user  # noqa: F401 (fixtures)
from tests.engine.conftest import ACTOR
from tests.engine.external.rows import store_external
from tests.engine.rollouts.conftest import file_of, run  # noqa: F401 (a fixture)
from tests.management.conftest import _in_english, manage  # noqa: F401 (fixtures)
from tests.web.conftest import Visitor

ADMIN = "/admin/clusters/cluster/"


def protect(name="a", *, protected=True):
    actions.set_protected(ACTOR, name, protected=protected)


def is_protected(name="a"):
    return Cluster.objects.get(name=name).is_protected


def refusal(call, *arguments, **named):
    with pytest.raises(ConflictError) as refused:
        call(ACTOR, *arguments, **named)
    return refused.value.code


@pytest.fixture
def admin(cluster, django_user_model):
    return Visitor(django_user_model.objects.create_superuser("sam"))


@pytest.fixture
def external(host):
    return store_external("k8s", ConnectionSettings(endpoints=("http://127.0.0.1:9",)))


def test_the_page_protects_and_marks_the_cluster(admin):
    assert not is_protected()

    admin.post("/clusters/a/protection/", protected="on")

    assert admin.get("/clusters/a/").root.id("protected").text == "protected"
    for page in (
        admin.get("/clusters/a/delete/"),
        admin.post("/clusters/a/delete/", confirm="a", skip_unreachable="on"),
    ):
        assert "a is protected" in page.text
        assert page.root.all("a", href="/clusters/a/settings/#protection")
    admin.post("/clusters/a/protection/", protected="off")
    assert not is_protected()
    assert not Operation.objects.filter(kind="delete").exists()
    entries = AuditEntry.objects.filter(action__contains="protect").order_by("pk")
    assert [each.action for each in entries] == ["cluster.protect", "cluster.unprotect"]


def test_the_admin_site_protects_and_refuses(admin, cluster):
    selected = {"_selected_action": cluster.pk}
    typed = {
        f"confirm_{cluster.pk}": "a",
        f"generation_{cluster.pk}": cluster.generation,
    }

    admin.post(ADMIN, action="protect", **selected)

    page = admin.get(f"{ADMIN}{cluster.pk}/delete/")
    assert "Resources to remove" not in page.text
    assert not page.root.all("input", name=f"confirm_{cluster.pk}")
    assert not page.root.all("input", value="Delete")
    assert "a is protected" in admin.post(f"{ADMIN}{cluster.pk}/delete/", **typed).text
    admin.post(ADMIN, action="delete_clusters", confirmed="yes", **selected, **typed)
    assert not Operation.objects.filter(kind="delete").exists()
    admin.post(ADMIN, action="unprotect", **selected)
    assert not is_protected()


def test_rest_and_commands_protect_and_refuse(cluster, external, api, manage):  # noqa: F811
    for name in ("a", "k8s"):
        answer = api.send("PUT", f"/clusters/{name}/protection/", {"protected": True})
        assert answer.json()["is_protected"]
        refused = api.send(
            "DELETE", f"/clusters/{name}/?confirm={name}&skip_unreachable=true"
        )
        assert (refused.status_code, refused.json()["code"]) == (
            409,
            "cluster_protected",
        )
        assert "is protected" in manage("delete_cluster", name, "--confirm", name).err
    assert refusal(disconnect_cluster, "k8s", confirm="k8s") == "cluster_protected"

    assert manage("protect_cluster", "a", "--off").code == 0
    assert manage("delete_cluster", "a", "--confirm", "a").code == 0


def test_a_cluster_that_was_taken_over_can_be_unprotected(cluster, delete, finish):
    protect()
    Cluster.objects.update(taken_over_by="another")
    assert refusal(disconnect_cluster, "a", confirm="a") == "cluster_protected"

    protect(protected=False)

    assert finish(delete()).state == "succeeded"


def test_a_protected_store_is_not_deleted(store):
    protect("meet")

    assert refusal(actions.delete_store, "meet", confirm="meet") == "cluster_protected"


def test_a_queued_delete_and_its_retry_are_refused(cluster, delete, finish, world):
    before, queued = world.things(), delete()

    protect()

    done = finish(queued)
    assert (done.state, done.code) == ("rejected", "cluster_protected")
    assert refusal(actions.retry_operation, queued.pk) == "cluster_protected"
    assert world.things() == before


def test_protecting_during_the_final_snapshot_stops_the_delete(
    cluster, finish, world, monkeypatch
):
    handler, before = executor.HANDLERS[StepKind.COPY_FIRST], world.things()
    save = handler.apply
    monkeypatch.setattr(handler, "apply", lambda *given: (save(*given), protect()))

    done = finish(actions.delete_cluster(ACTOR, "a", confirm="a", snapshot=True))

    assert (done.state, done.code) == ("rejected", "cluster_protected")
    assert world.things() == before


@pytest.mark.usefixtures("short_slices")
def test_it_is_too_late_once_the_removal_has_begun(cluster, delete, world):
    world.refuse("remove_volume", code="engine_unreachable", times=1000)
    operation = delete()
    while not Operation.objects.get(pk=operation.pk).touched:
        dispatch.advance_operation(operation.pk)

    assert refusal(actions.set_protected, "a", protected=True) == "operation_running"


def test_canceling_its_create_keeps_a_protected_cluster(create, finish):
    operation = create()
    protect()
    assert refusal(actions.delete_cluster, "a", confirm="a") == "cluster_protected"

    actions.cancel_operation(ACTOR, operation.pk)

    assert finish(operation).state == "cancelled"
    assert is_protected()


def test_a_file_sets_the_protection_and_the_export_has_it(external, run):  # noqa: F811
    new = {"name": "a", "hosts": ["world"], "size": 1, "protected": True}
    both = file_of(new, {"name": "k8s", "protected": True})

    assert run(apply_file(ACTOR, both)).state == "succeeded"

    assert is_protected()
    assert is_protected("k8s")
    assert yaml.safe_load(export_definition("a"))["clusters"][0]["protected"]
    assert not apply_file(ACTOR, file_of({"name": "a", "size": 1})).rollout
    run(apply_file(ACTOR, file_of(new | {"protected": False})))
    assert not is_protected()
