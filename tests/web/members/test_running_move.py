"""The pages and the log while a member is moving to another host."""

from dataclasses import replace

import pytest

from clusters import queries
from clusters.core.plan import StepKind
from clusters.core.request import ClusterRequest
from clusters.models import Operation
from clusters.web.timeline import plan_phases
from tests.api.test_recovery_preview import cluster

__all__ = ["cluster"]


@pytest.fixture
def move(visitor, cluster):
    visitor.post("/clusters/a/members/etcd2/move/", host="m4")
    return Operation.objects.get()


def test_the_log_names_the_members_and_hosts(visitor, move):
    text = visitor.get(f"/operations/{move.pk}/").text
    assert "etcd2 on m2 will be succeeded by etcd4 on m4" in text


def test_another_move_links_to_the_running_one(visitor, move):
    page = visitor.get("/clusters/a/members/etcd3/move/")
    assert "Another operation is running (Move members of a)." in page.text
    assert "Retry that operation" not in page.text
    assert page.root.one("a", href=f"/operations/{move.pk}/", cls="button")


def test_the_path_check_is_listed_after_the_downloads_that_it_needs(cluster):
    request = ClusterRequest(name="b", hosts=("m1", "m2", "m3"), accept=("no_tls",))
    plan = queries.preview_cluster(request)
    download = replace(plan.steps[0], kind=StepKind.PULL_IMAGE)
    phases = plan_phases(replace(plan, steps=(*plan.steps, download)))
    titles = [title for title, _lines in phases]
    assert titles.index("Network paths") == titles.index("Downloads") + 1
