"""A clone or a restore as a new cluster raises the revision, in every interface."""

import pytest

from clusters import actions, queries
from clusters.core.backups.revisions import CANNOT_RAISE
from clusters.core.errors import BackendError
from clusters.core.text import quote
from clusters.engine.steps import restore
from clusters.models import AuditEntry, Cluster, Operation
from clusters.web.provisioning.prefill import remedy_links
from tests.engine.backups import test_restore as restores
from tests.engine.conftest import ACTOR
from tests.management import conftest as commands

snapshot_dir, taken, manage = restores.snapshot_dir, restores.taken, commands.manage


def raises(name):
    request = Operation.objects.filter(kind="create", cluster_name=name)[0].request
    return request.get("raise_revision", False)


@pytest.fixture
def lacks_etcdutl(monkeypatch):
    def refuse(*_):
        raise BackendError(quote("too old"), code=CANNOT_RAISE)

    monkeypatch.setattr(restore, "ensure_etcdutl", refuse)


@pytest.mark.parametrize("keeps", [False, True])
def test_only_a_request_to_keep_the_revision_keeps_it(
    taken, admin_client, manage, keeps
):
    flags = ["--keep-revision"] * keeps
    body = {"raise_revision": False} if keeps else {}
    form = {"way": "new", "shown": taken.revision, "source": taken.pk}
    form |= {"keep_revision": "on"} if keeps else {}
    ways = {
        "clone": (("clone_cluster", "a"), "/clusters/a/clone/"),
        "newest": (("restore_cluster", "a", "--as"), "/clusters/a/restore/"),
        "snapshot": (
            ("restore_cluster", str(taken.pk), "--as"),
            f"/snapshots/{taken.pk}/restore/",
        ),
    }
    for way, (command, path) in ways.items():
        manage(*command, f"{way}-command", *flags)
        wanted = body | {"name": f"{way}-rest"}
        admin_client.post(f"/api/v1{path}", wanted, "application/json")
        admin_client.post(path, form | {"name": f"{way}-page"})
        names = [f"{way}-{each}" for each in ("command", "rest", "page")]
        assert [raises(name) for name in names] == [not keeps] * 3, way
    entries = AuditEntry.objects.filter(action="cluster.clone")
    assert {entry.new["raise_revision"] for entry in entries} == {not keeps}


@pytest.mark.usefixtures("lacks_etcdutl")
@pytest.mark.parametrize("is_clone", [False, True])
def test_a_revision_that_cannot_be_raised_stops_the_create(
    taken, finish, admin_client, is_clone
):
    done = finish(
        actions.clone_cluster(ACTOR, "a", "b")
        if is_clone
        else actions.restore_as_new(ACTOR, taken.pk, "b")
    )
    assert done.error_code == CANNOT_RAISE
    assert not Cluster.objects.filter(name="b").exists()
    (link,) = remedy_links(done)
    assert admin_client.get(link.address).context["new"]["keeps_revision"]


@pytest.mark.usefixtures("taken", "lacks_etcdutl")
def test_the_retry_of_a_clone_of_an_earlier_release_keeps_the_revision(finish):
    old = actions.clone_cluster(ACTOR, "a", "b")
    finish(old)
    assert queries.operation_progress(old.pk).can_retry
    assert old.request["clone"]["settings"]["raise_revision"]
    del old.request["raise_revision"]
    Operation.objects.filter(pk=old.pk).update(request=old.request)

    assert "raise_revision" not in actions.retry_operation(ACTOR, old.pk).request
