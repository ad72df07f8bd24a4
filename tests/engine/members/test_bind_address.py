"""Changing the bind address of a running cluster, on the fake engine."""

import os
import re
import signal

import pytest

from clusters import actions, queries
from clusters.core.errors import SpecError
from clusters.core.request import DiscoveryRequest
from clusters.core.tls.files import SERVER_FILE
from clusters.engine import failpoints, sweep
from clusters.engine.operations import dispatch
from clusters.engine.steps.moves import CommitAddress
from clusters.etcd.fake_connection import FakeMembership
from clusters.models import Cluster, Host, Member, Operation
from clusters.pki.inspection import describe
from clusters.queries import ChangeRequest
from tests.engine.change_helpers import assert_healthy, get_rejection_codes
from tests.engine.conftest import ACTOR
from tests.engine.failpoint_runs import run_in_child, wait_for_status
from tests.engine.health.test_outdated_definition import back_up
from tests.engine.machines import add_machines, create_on_machines
from tests.engine.move_helpers import add_targets, request_move, run_to_pause

OWN, OPEN = "10.0.0.100", "published_beyond_loopback"
CUTS_OFF = "cuts_off_clients"


@pytest.fixture
def cluster(form, world):
    formed = form()
    add_targets(world, 0)
    return formed


def request(address, accept=(OPEN, CUTS_OFF), confirm=""):
    wanted = ChangeRequest(kind="bind", bind_address=address)
    return actions.change_members(ACTOR, "a", wanted, accept=accept, confirm=confirm)


def preview(address):
    return queries.member_change("a", ChangeRequest(kind="bind", bind_address=address))


def get_spec():
    return Cluster.objects.get(name="a").to_spec()


def list_members(world):
    endpoint = queries.cluster_page("a").endpoints[0]
    listed = FakeMembership(world.socket, endpoint).listed()
    return {member.id: member.peer_urls for member in listed}


def count_stops(world):
    return sum(call["verb"] == "stop_instance" for call in world.calls())


def assert_settled(address, size=3):
    sweep.check_clusters()
    assert_healthy(size)
    spec, page = get_spec(), queries.cluster_page("a")
    assert spec.bind_address == address
    assert not any(member.bind_address for member in spec.members)
    assert "bind_change_interrupted" not in [one.code for one in page.warnings]


def test_a_cluster_is_opened_and_narrowed_again(cluster, world, finish):
    before = list_members(world)
    assert get_rejection_codes("bind", bind_address=OWN) == [OPEN]

    done = finish(request(f" {OWN} "))

    assert done.state == "succeeded"
    assert f"Every machine that reaches {OWN}" in done.explanation
    assert f"http://{OWN}:23791" in done.explanation
    assert_settled(OWN)
    assert queries.cluster_page("a").accepted == (OPEN,)
    assert list_members(world) == before

    assert get_rejection_codes("bind", bind_address="127.0.0.1") == [CUTS_OFF]
    assert finish(request("LocalHost", accept=[CUTS_OFF])).state == "succeeded"

    assert_settled("127.0.0.1")
    assert queries.cluster_page("a").accepted == ()
    assert list_members(world) == before


def test_the_preview_names_ports_endpoints_and_lost_clients(cluster, finish):
    plan = preview(OWN)
    ports = {(p.purpose, p.address, p.port) for p in plan.bind_change.opened_ports}
    spec = get_spec()
    assert ports == {
        *(("client", OWN, member.client_port) for member in spec.members),
        *(("peer", OWN, member.peer_port) for member in spec.members),
    }
    loopback = tuple(f"http://127.0.0.1:{m.client_port}" for m in spec.members)
    assert plan.endpoints.lost == loopback
    assert set(loopback) < set(plan.bind_change.endpoints_before)
    assert not preview("0.0.0.0").endpoints.lost

    finish(request("0.0.0.0"))
    plan = preview("127.0.0.1")

    assert "Clients on other machines can no longer connect." in plan.client_notes
    assert plan.endpoints.lost == tuple(u.replace("127.0.0.1", OWN) for u in loopback)
    assert [(p.code, p.is_advisory) for p in plan.problems] == [(CUTS_OFF, False)]
    assert not plan.bind_change.opened_ports
    assert not preview(OWN).problems, "nothing opens"


def test_the_same_address_only_replaces_ambiguous_advertised_urls(
    cluster, world, finish
):
    generation, calls = cluster.generation, len(world.calls())
    assert finish(request("127.0.0.1")).explanation.startswith("No member restarted.")
    assert (Cluster.objects.get().generation, len(world.calls())) == (generation, calls)

    Member.objects.update(advertised_host="")  # as earlier releases stored them
    assert preview("127.0.0.1").bind_change.is_changing
    assert finish(request("127.0.0.1", accept=())).state == "succeeded"

    spec = get_spec()
    assert spec.client_url(spec.members[0]) == "http://a-etcd1:2379"
    assert count_stops(world) == 3
    assert_settled("127.0.0.1")


def test_a_member_has_its_new_certificate_when_it_starts(form, world, finish):
    form(tls=True)
    add_targets(world, 0)
    operation = request("0.0.0.0", accept=())
    failpoints._ARMED["start_member.after_record"] = "raise"
    with pytest.raises(failpoints.InjectedError):
        finish(operation)

    first, second = operation.request["members"][:2]
    started, waiting = (
        describe(world.files(f"a-{name}")[SERVER_FILE].decode()).names
        for name in (first, second)
    )
    assert (OWN in started, OWN in waiting) == (True, False)


@pytest.mark.parametrize("position", [0, 2])
def test_a_member_that_does_not_return_rolls_all_back(cluster, world, finish, position):
    before, name = get_spec(), preview(OWN).request["members"][position]
    world.die_on_start(f"a-{name}", ["cannot assign requested address"])

    operation = request(OWN)

    assert finish(operation).state == "failed"

    assert_settled("127.0.0.1")
    assert [m.advertised_host for m in get_spec().members] == [
        m.advertised_host for m in before.members
    ]
    assert queries.cluster_page("a").accepted == ()
    assert finish(actions.retry_operation(ACTOR, operation.pk)).state == "succeeded"
    assert_settled(OWN)


def test_a_paused_change_leaves_a_healthy_cluster_and_can_be_cancelled(
    cluster, finish, monkeypatch
):
    operation, commit = request(OWN), CommitAddress.evaluate

    def pause_and_commit(*arguments):
        monkeypatch.setattr(CommitAddress, "evaluate", commit)
        actions.pause_operation(ACTOR, operation.pk)
        return commit(*arguments)

    monkeypatch.setattr(CommitAddress, "evaluate", pause_and_commit)
    run_to_pause(operation)
    sweep.check_clusters()

    assert_healthy(3)
    hosts = [one.rpartition(":")[0] for one in queries.cluster_page("a").endpoints]
    assert sorted(hosts) == [OWN, "127.0.0.1", "127.0.0.1"]
    actions.cancel_operation(ACTOR, operation.pk)
    assert finish(operation).state == "cancelled"
    assert_settled("127.0.0.1")


@pytest.mark.parametrize("goal", [OWN, "127.0.0.1"])
@pytest.mark.parametrize(
    "failpoint",
    [
        *("remove_member.after_record", "commit_address.after_record"),
        "await_member.after_record",
    ],
)
def test_an_interrupted_change_is_repaired_then_finished_or_undone(
    cluster, world, finish, failpoint, goal
):
    operation = request(OWN)
    failpoints._ARMED[failpoint] = "raise"
    with pytest.raises(failpoints.InjectedError):
        finish(operation)
    sweep.check_clusters()
    for repair in Operation.objects.filter(kind="repair"):
        assert finish(repair).state == "succeeded"
    sweep.check_clusters()
    assert_healthy(3)
    warnings = {one.code: one.do for one in queries.cluster_page("a").warnings}
    if not failpoint.startswith("remove_member"):
        assert f"--bind-address {OWN}" in warnings["bind_change_interrupted"]
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"

    assert finish(request(goal)).state == "succeeded"

    assert_settled(goal)
    assert not world.probes()


@pytest.mark.guarantee
@pytest.mark.parametrize(
    "failpoint",
    [
        *("check_change.after_intent", "remove_member.after_call"),
        *("commit_address.after_record", "start_member.after_call"),
    ],
)
def test_a_change_survives_a_killed_worker(cluster, world, finish, failpoint):
    operation = request("0.0.0.0")

    def work():
        failpoints._ARMED[failpoint] = "kill"
        finish(operation)

    assert os.WTERMSIG(wait_for_status(run_in_child(work))) == signal.SIGKILL
    assert sweep.enqueue_due_operations(dispatch.advance_operation) == 1

    assert finish(operation).state == "succeeded"
    assert count_stops(world) == 3
    assert_settled("0.0.0.0")


def test_a_missing_address_or_a_busy_port_stops_no_member(cluster, world, finish):
    world.change_address("10.0.0.7", "10.0.0.8")
    missing = finish(request("10.0.0.7"))
    world.take_port(get_spec().members[2].peer_port)
    busy = finish(request("0.0.0.0"))

    assert (missing.state, missing.error_code) == ("rejected", "address_not_here")
    assert (busy.state, busy.error_code) == ("rejected", "port_in_use")
    assert "nginx" in busy.explanation
    assert (count_stops(world), world.probes()) == (0, [])


@pytest.mark.parametrize(
    "address",
    [
        *("", "::1", "m1", "10.0.0.100:2379"),
        *("224.0.0.1", "255.255.255.255", "127.255.255.255"),
    ],
)
def test_anything_but_an_ipv4_address_is_refused(cluster, address):
    assert get_rejection_codes("bind", bind_address=address) == ["address_invalid"]


def test_all_members_must_serve(cluster, change):
    change("stop", "etcd2")
    codes = get_rejection_codes("bind", bind_address=OWN, accept=[OPEN])
    assert codes == ["other_member_down"]


def test_the_only_member_needs_a_confirmation(form, finish):
    form(size=1)
    assert get_rejection_codes("bind", bind_address="127.0.0.2") == ["breaks_quorum"]

    done = finish(request("127.0.0.2", ["breaks_quorum"], confirm="a"))

    assert done.state == "succeeded"
    assert_settled("127.0.0.2", size=1)


def test_proxies_change_last(store, create, finish):
    finish(create(version="3.5.36", bootstrap="discovery_v2", extra_members=1))
    sweep.check_clusters()
    operation = request("0.0.0.0")

    assert finish(operation).state == "succeeded"

    assert operation.request["members"][-1] == get_spec().proxies[0].name
    assert queries.cluster_page("a").verdict.state == "healthy"


def test_containers_with_dns_records_change(host, create, finish, world):
    world.offer_image("coredns/coredns:1.15.0")
    zone = DiscoveryRequest(domain="a.test")
    assert finish(create(bootstrap="dns_srv", discovery=zone)).state == "succeeded"

    assert finish(request("0.0.0.0")).state == "succeeded"

    assert_settled("0.0.0.0")


def test_members_on_several_machines_keep_their_addresses(host, world, finish):
    finish(create_on_machines("a", add_machines(world)))
    sweep.check_clusters()
    before = list_members(world)
    codes = get_rejection_codes("bind", bind_address="10.0.0.1")
    assert codes == ["bind_address_unusable"]
    same = preview("127.0.0.1")
    assert not same.bind_change.is_changing
    assert "not on 127.0.0.1" in same.client_notes[0]

    for address in ("0.0.0.0", "127.0.0.1"):
        done = finish(request(address))
        assert "10.0.0.1, 10.0.0.2, 10.0.0.3" in done.explanation
        assert_settled(address)
        assert list_members(world) == before


def test_adoption_finds_that_members_on_several_machines_were_narrowed(
    host, world, finish
):
    finish(create_on_machines("a", add_machines(world)))
    sweep.check_clusters()
    finish(request("0.0.0.0"))
    sweep.check_clusters()
    backup = back_up()
    assert finish(request("127.0.0.1")).state == "succeeded"
    backup.put_back()
    sweep.check_clusters()

    actions.adopt_members(ACTOR, "a")

    assert_settled("127.0.0.1")


def test_members_on_several_machines_can_finish_after_an_adoption(host, world, finish):
    finish(create_on_machines("a", add_machines(world)))
    sweep.check_clusters()
    backup, operation = back_up(), request("0.0.0.0")
    failpoints._ARMED["await_member.after_record"] = "raise"
    with pytest.raises(failpoints.InjectedError):
        finish(operation)
    backup.put_back()
    sweep.check_clusters()

    actions.adopt_members(ACTOR, "a")

    sweep.check_clusters()
    warnings = {one.code: one.do for one in queries.cluster_page("a").warnings}
    advised = re.findall(
        r"--bind-address ([\d.]+)", warnings["bind_change_interrupted"]
    )
    assert sorted(advised) == ["0.0.0.0", "127.0.0.1"]


def test_a_member_that_has_moved_is_narrowed_only_with_consent(form, world, finish):
    form(size=1)
    add_targets(world, 1)
    accept = ["no_tls", "breaks_quorum"]
    finish(request_move("etcd1", accept=accept, confirm="a"))
    (member_id,) = list_members(world)
    with pytest.raises(SpecError, match="cut off"):
        request("127.0.0.1", accept, confirm="a")

    done = finish(request("127.0.0.1", [*accept, "cuts_off_clients"], confirm="a"))

    assert done.state == "succeeded"
    assert_settled("127.0.0.1", size=1)
    assert list_members(world) == {member_id: ("http://etcd2:2380",)}


def test_members_stay_within_reach_of_a_panel_that_cannot_tunnel(form, finish, world):
    add_targets(world, 0)
    form(bind_address=OWN, accept=(OPEN,))
    Host.objects.update(authentication="tls", advertise_address=OWN)
    codes = get_rejection_codes("bind", bind_address="127.0.0.1")
    assert codes == ["loopback_unreachable"]

    rebinds = preview("0.0.0.0").request["rebinds"]

    assert {fields["published_address"] for fields in rebinds.values()} == {OWN}


def test_the_preview_knows_the_address_of_another_machine(cluster, world):
    add_machines(world, ("",))

    warnings = {one.code: str(one.text) for one in preview("10.0.0.1").problems}

    assert "is the address of m1" in warnings["address_of_other_host"]
    assert [one.code for one in preview(OWN).problems] == [OPEN]


def test_half_enabled_tls_is_not_said_to_require_a_certificate(cluster, change, finish):
    assert change("enable_tls").state == "succeeded"
    plan = preview(OWN)

    done = finish(request(OWN))

    for text in (plan.bind_change.reachability, done.explanation):
        assert "without a certificate, because plain HTTP is still accepted" in text


def test_the_result_pages_lead_through_both_stages_of_tls(
    cluster, finish, admin_client
):
    def read_result(kind, **fields):
        wanted = ChangeRequest(kind=kind, **fields)
        accept = [OPEN, CUTS_OFF, "closes_http"]
        done = finish(actions.change_members(ACTOR, "a", wanted, accept=accept))
        assert done.state == "succeeded"
        sweep.check_clusters()
        pk = Operation.objects.filter(kind=kind).latest("created_at").pk
        return admin_client.get(f"/operations/{pk}/").content.decode()

    for html in (
        read_result("enable_tls"),
        read_result("bind", bind_address="127.0.0.2"),
    ):
        assert "anyone can still connect over http" in html
        assert "/clusters/a/enable-tls/?finish=on" in html
    html = read_result("finish_tls")
    assert "anyone can still connect" not in html
    assert 'href="/clusters/a/bind-address/"' in html
    assert "Clients with a certificate" in preview(OWN).bind_change.reachability
