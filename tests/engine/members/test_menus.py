"""A member's menu offers what its state allows, and the cure for that state."""

from dataclasses import replace

import pytest

from clusters import queries
from clusters.engine import sweep
from clusters.queries import ChangeRequest
from tests.engine.backups.test_restore import lose_members
from tests.web.conftest import Visitor

SERVING = ["restart", "stop", "replace", "remove"]


def read_menu(user, name):
    """Return the last part of each link, after checking that its action can work."""
    sweep.check_clusters()
    page = Visitor(user).get("/clusters/a/members/")
    menus = page.root.all("div", id=f"menu-{name}")
    found = [a["href"].split("/")[-2] for menu in menus for a in menu.all("a")]
    for kind in {"start", "restart", "stop", "remove", "replace"} & set(found):
        preview = (
            queries.preview_replacement("a", name)
            if kind == "replace"
            else queries.member_change("a", ChangeRequest(kind=kind, member=name))
        )
        assert [p.code for p in preview.problems if not p.can_accept] == [], kind
    return found


def test_a_lost_member_is_replaced_or_removed(cluster, world, ann):
    lose_members(world, "etcd2")
    assert read_menu(ann, "etcd2") == ["replace", "remove"]
    # Without it, the quorum needs each of the others.
    assert set(read_menu(ann, "etcd3")) - {"move-leader"} == {"restart", "stop"}


def test_a_stopped_member_is_started_and_cannot_lead_or_move(cluster, change, ann):
    change("stop", "etcd2")
    assert read_menu(ann, "etcd2") == ["start", "replace", "remove"]


def test_a_hung_member_is_restarted(cluster, world, ann):
    world.freeze("a-etcd2")
    assert read_menu(ann, "etcd2") == SERVING


@pytest.mark.parametrize(("size", "lost"), [(1, "1"), (3, "12")])
def test_without_enough_data_for_a_quorum_the_menu_leads_to_a_recovery(
    form, world, request, size, lost
):
    form(size=size)
    lose_members(world, *(f"etcd{number}" for number in lost))
    assert read_menu(request.getfixturevalue("ann"), "etcd1") == ["recover"]


@pytest.mark.parametrize(
    ("cause", "expected"),
    [
        ("host_unreachable", ["host", "replace", "remove"]),
        ("address_not_here", ["replace", "remove"]),
        ("data_damaged", ["replace", "remove"]),
        ("definition_outdated", ["adopt"]),
        ("other_home", []),
    ],
)
def test_a_member_that_cannot_start_is_offered_no_restart(cluster, cause, expected):
    page = queries.cluster_page("a")
    first, *others = page.members
    down = replace(first, status="unreachable", condition="unreachable", cause=cause)
    assert replace(page, members=(down, *others)).member_menus[0] == (down, expected)
