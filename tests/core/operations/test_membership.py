"""Members' milestones, leader and versions, derived from steps."""

import pytest

from clusters.core.discovery.dns import ObservedZone, Zone, ZoneMember, server_records
from clusters.core.discovery.dns.findings import find_listed_members
from clusters.core.operations.membership import StepStatus, derive_membership
from clusters.core.text import say

pytestmark = pytest.mark.quick

ROLES = dict.fromkeys(("a", "b", "c"), "voter")
LED_BY_A = {"leader": "a", "spare": 1, "versions": dict.fromkeys(ROLES, "3.5.1")}


def derive(*steps, roles=ROLES):
    """Derive rows from (kind, target, state, other fields), one second apart."""
    built = []
    for at, (kind, target, state, *more) in enumerate(steps, 1):
        built.append(
            StepStatus(
                kind=kind,
                target=target,
                state=state,
                started_at=None if state == "queued" else at,
                finished_at=at if state in {"succeeded", "failed"} else None,
                **dict(*more),
            )
        )
    return {row.name: row for row in derive_membership(roles, "static", built)}


@pytest.mark.parametrize(
    "message",
    [
        say("skipped: {host} is unreachable", host="m1"),
        say("{name} does not belong to this cluster: not removed", name="a"),
    ],
)
def test_skipped_removal_does_not_count_as_a_stop(message):
    row = derive(("remove_member", "a", "succeeded", {"message": message}))["a"]
    assert (row.milestones, row.why) == ({"stopped": "not_checked"}, message)


def test_second_turn_replaces_the_first_once_it_begins():
    first = [(kind, "a", "succeeded") for kind in ("stop_member", "start_member")]
    start = ("start_member", "a", "queued")
    rows = derive(*first, ("stop_member", "a", "queued"), start)
    assert set(rows["a"].milestones.values()) == {"reached"}
    rows = derive(*first, ("stop_member", "a", "running"), start)
    assert rows["a"].milestones == {"stopped": "waiting", "started": "pending"}


@pytest.mark.parametrize(
    ("stopped", "leads"), [("", True), ("b", True), ("a", False), ("bc", False)]
)
def test_leader_is_dropped_when_it_or_its_quorum_stops(stopped, leads):
    rows = derive(
        ("hand_over", "b", "succeeded", {"observed": LED_BY_A}),
        *(("stop_member", name, "succeeded") for name in stopped),
        ("start_member", "b", "queued"),
    )
    assert rows["a"].is_leader == leads
    assert {name for name, row in rows.items() if not row.version} == set(stopped)


def test_learner_waits_to_join_while_it_is_promoted():
    copying = say("{name} is copying the data", name="c")
    row = derive(
        ("start_member", "c", "succeeded"),
        ("promote_member", "c", "running", {"message": copying}),
        ("await_member", "c", "queued"),
    )["c"]
    assert (row.milestones["joined"], row.why) == ("waiting", copying)


def test_host_with_a_members_name_does_not_affect_its_row():
    failure = {"message": say("skipped: {host} is unreachable", host="a")}
    rows = derive(
        ("check_host", "a", "failed", failure), ("start_member", "a", "queued")
    )
    assert not rows["a"].why


def test_proxy_never_joins():
    rows = derive(
        ("await_health", "shop", "succeeded"),
        ("start_proxy", "p", "succeeded"),
        roles=ROLES | {"p": "proxy"},
    )
    assert rows["p"].milestones == {"started": "reached"}


def test_member_is_in_dns_only_if_every_answering_server_has_its_records():
    members = tuple(
        ZoneMember(name=name, fqdn=f"{name}.example.org", address=f"192.0.2.{number}")
        for number, name in enumerate(ROLES, 1)
    )
    zone = Zone(domain="example.org", members=members)
    addresses = {member.fqdn: (member.address,) for member in members}
    srv = server_records(zone)
    answers = {
        "one": ObservedZone(srv={zone.server_name: srv[1:]}, addresses=addresses),
        "two": ObservedZone(
            srv={zone.server_name: srv},
            addresses=addresses | {"b.example.org": ("192.0.2.9",)},
        ),
        "down": ObservedZone(code="dns_timeout"),
    }
    assert find_listed_members(zone, answers) == ["c"]
    assert find_listed_members(zone, {"down": answers["down"]}) == []
