"""Broken links between the members of an external cluster."""

from types import SimpleNamespace

from clusters.core.external.member_health import check_members
from clusters.core.external.members import ExternalMember
from clusters.core.external.survey import Survey
from clusters.core.observed import MemberReport
from clusters.engine.health.external_metrics import QUOTA_SECONDS, read_if_due
from clusters.etcd.metrics_page import MetricsPage

MEMBERS = [ExternalMember(id=key, name=key, endpoint=key) for key in "abc"]
REPORTS = {key: MemberReport(endpoint=key, reachable=True, quota=1) for key in "abc"}
NOW = 1000.0


def links(peers, **previous):
    return scrape(peers, MEMBERS, REPORTS, previous).broken_links


def scrape(peers, members, reports, previous):
    """Return what is read if each endpoint's page lists these peers."""

    def page(url, _timeout, _member_id):
        lines = (f'etcd_network_active_peers{{Remote="{p}"}} 1' for p in peers[url])
        return MetricsPage("\n".join(["", "etcd_server_has_leader 1", *lines]))

    start = SimpleNamespace(time=NOW, previous=previous)
    etcd = SimpleNamespace(scrape=page)
    return read_if_due(etcd, members, reports, start)


def test_links_are_read_once_a_minute_and_while_one_is_broken():
    peers, broken = {"a": "bc", "b": "a", "c": "a"}, (("b", "c"),)
    assert links(peers, metrics_at=NOW - 5) == ()
    assert links(peers, metrics_at=NOW - QUOTA_SECONDS) == broken
    assert links(peers, metrics_at=NOW - 5, broken_links=[["b", "c"]]) == broken


def test_a_load_balancer_that_mixes_up_pages_breaks_no_link():
    assert links({"a": "ac", "b": "ab", "c": "ab"}) == ()


def test_a_member_without_an_endpoint_is_judged_by_the_others_peers():
    members = [MEMBERS[0], *(ExternalMember(id=key, name=key) for key in "bc")]
    reports = {"a": REPORTS["a"]}

    def check(peers, **previous):
        connected = scrape({"a": peers}, members, reports, previous).connected
        return check_members(Survey(answers=()), members, reports, connected)

    first = check("b")
    assert [one.is_disconnected for one in first] == [False, False, True]
    stored = {one.id: one.as_facts() for one in first}
    assert check("b", metrics_at=NOW - 5, members=stored) == first
    from_balancer = check("ab")
    assert not any(one.is_disconnected for one in from_balancer)
