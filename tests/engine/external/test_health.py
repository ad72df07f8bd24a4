"""Health checks of real clusters that the panel did not create."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from clusters import queries
from clusters.engine import sweep
from clusters.models import Cluster, Operation, SpaceSample, StateTransition
from clusters.queries import ClusterPage
from tests.engine.external.rows import store_external
from tests.external_etcd import running_etcd
from tests.up.panels import until

pytestmark = pytest.mark.django_db


def check_until(name: str, condition: Callable[[ClusterPage], object]) -> ClusterPage:
    """Check the cluster, with repairs allowed, until its page meets the condition."""
    pages = []

    def is_met() -> bool:
        assert sweep.check_cluster(Cluster.objects.get(name=name).pk, may_repair=True)
        pages.append(queries.cluster_page(name))
        return bool(condition(pages[-1]))

    try:
        until(is_met)
    except AssertionError as error:
        error.add_note(repr([(page.verdict, page.members) for page in pages[-1:]]))
        raise
    return pages[-1]


def await_state(name: str, state: str) -> ClusterPage:
    return check_until(name, lambda page: page.verdict.state == state)


def test_the_state_follows_the_members_that_the_panel_can_see(tmp_path: Path) -> None:
    names = ["CP-1.example.com", "<b>a/b</b>", "x" * 200]
    with running_etcd(tmp_path, names=names) as etcd:
        store_external("all", etcd.settings)
        store_external("one", replace(etcd.settings, endpoints=(etcd.urls[0],)))
        page = await_state("all", "healthy")
        assert (page.serving, page.failures_survived, page.verdict.notes) == (3, 1, ())
        assert {m.name for m in page.members} > set(names[:2])
        assert sum(m.is_leader for m in page.members) == 1
        assert SpaceSample.objects.filter(cluster__name="all").exists()

        page = await_state("one", "healthy")
        assert (page.serving, page.unchecked, page.failures_survived) == (1, 2, 0)
        assert [note.code for note in page.verdict.notes] == ["not_reachable"]
        conditions = sorted(m.condition for m in page.members)
        assert conditions == ["not_reachable", "not_reachable", "started"]

        etcd.members[1].kill()
        page = check_until("all", lambda page: page.serving == 2)
        assert (page.verdict.state, page.failures_survived) == ("degraded", 0)
        assert names[1] in page.verdict.why
        assert page.next_act is None
        changes = StateTransition.objects.filter(member_name=names[1])
        assert changes.filter(previous_status="started", status="unreachable").exists()

        etcd.members[2].kill()
        assert "may still have a quorum" in await_state("one", "no_quorum").verdict.why

        etcd.members[0].kill()
        page = await_state("all", "unreachable")
        assert "may still serve" in page.verdict.what
        assert (page.serving, len(page.members)) == (None, 3)
    assert not Operation.objects.exists()
