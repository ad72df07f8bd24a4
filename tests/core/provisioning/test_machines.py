"""Requests for clusters that span machines: addresses, zones, warnings and refusals."""

from collections import Counter

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.clients.locations import describe_access
from clusters.core.hosts.default_host import choose_default_host
from clusters.core.hosts.failure_domains import domain_losses
from clusters.core.hosts.publishing import new_member_address
from clusters.core.hosts.spread import choose_host, spread_members
from clusters.core.provisioning.validation import request_problems
from clusters.core.spec import HostKind
from tests.support.builders import (
    host_candidate,
    host_candidates,
    machine,
    request,
    spec,
)

pytestmark = pytest.mark.quick

THREE = machine(1), machine(2), machine(3)
ACCEPT = ("no_tls",)


def problems(*hosts, **overrides):
    candidates = host_candidates(*hosts)
    asked = request(hosts=tuple(candidates), **overrides)
    return list(request_problems(asked, candidates))


def codes(*hosts, **overrides):
    return [f"{p.field}: {p.code}" for p in problems(*hosts, **overrides)]


@pytest.mark.parametrize("kind", [HostKind.DOCKER, HostKind.SYSTEMD, HostKind.MEMORY])
def test_each_member_advertises_its_machine(kind):
    made = spec(*(machine(n, kind) for n in (1, 2, 3)), accept=ACCEPT)
    assert [made.peer_url(member) for member in made.members] == [
        "http://10.0.0.1:23801",
        "http://10.0.0.2:23802",
        "http://10.0.0.3:23803",
    ]
    assert made.bind_address_of(made.members[1]) == "10.0.0.2"


def test_spanning_machines_is_a_warning_that_names_the_addresses_in_use():
    (warning,) = problems(*THREE, machine(4))
    assert (warning.code, warning.can_accept) == ("no_tls", True)
    assert "on 10.0.0.1, 10.0.0.2, 10.0.0.3 without TLS" in str(warning.text)


@pytest.mark.parametrize(
    ("hosts", "overrides"),
    [
        (THREE, {"network": "overlay"}),
        (THREE[:1], {}),
        ([machine(1, HostKind.SYSTEMD)], {}),
        ([machine(n, HostKind.MEMORY, address="") for n in (1, 2)], {}),
        (
            [
                machine(n, HostKind.PROCESS, machine="", address="10.0.0.1")
                for n in "12"
            ],
            {},
        ),
    ],
)
def test_members_that_share_a_network_or_a_machine_are_not_published(hosts, overrides):
    assert not spec(*hosts, **overrides).is_published


def test_engines_on_local_sockets_span_machines_if_they_have_their_own_addresses():
    assert codes(*(machine(n, machine="") for n in (1, 2, 3))) == ["hosts: no_tls"]


@pytest.mark.parametrize(
    ("overrides", "code"),
    [
        ({"address": ""}, "host_address_unknown"),
        ({"address": "127.0.1.1"}, "host_address_loopback"),
        ({"address": "10.0.0.1"}, "host_address_shared"),
        ({"is_drained": True}, "host_drained"),
    ],
)
def test_a_host_that_cannot_take_a_published_member_is_named(overrides, code):
    found = problems(machine(1), machine(2, **overrides), machine(3))
    (error,) = (problem for problem in found if not problem.can_accept)
    assert error.code == code
    assert "m2" in str(error.text)


@pytest.mark.parametrize("address", ["10.0.0.1", "127.0.0.2"])
def test_one_bind_address_for_several_machines_is_refused(address):
    assert "bind_address: bind_address_unusable" in codes(*THREE, bind_address=address)


def test_members_bound_to_all_interfaces_advertise_their_machine():
    accept = (*ACCEPT, "published_beyond_loopback")
    made = spec(*THREE, bind_address="0.0.0.0", accept=accept)
    assert made.bind_address_of(made.members[1]) == "0.0.0.0"
    assert made.client_url(made.members[1]) == "http://10.0.0.2:23792"


def test_an_engine_whose_loopback_is_out_of_reach_publishes_its_members():
    engine = machine(1, is_loopback_reachable=False)
    assert codes(engine) == ["hosts: no_tls"]
    made = spec(engine, accept=ACCEPT)
    assert {member.published_address for member in made.members} == {"10.0.0.1"}


def test_the_default_host_is_not_drained_and_keeps_members_on_loopback():
    hosts = machine(1, is_drained=True), machine(2, is_loopback_reachable=False)
    assert choose_default_host([*hosts, machine(3)]) == "m3"
    assert choose_default_host(hosts[:1]) == ""


def test_zones_count_before_hosts():
    zones = enumerate(["a", "a", "a", "b", "c"], 1)
    made = spec(*(machine(n, zone=zone) for n, zone in zones), accept=ACCEPT)
    assert made.hosts == ("m1", "m4", "m5")


def test_explicit_ports_are_checked_on_the_host_that_gets_the_member():
    hosts = (
        machine(1, zone="a"),
        machine(2, zone="a"),
        machine(3, zone="b", leased={2002: "orders"}),
    )
    found = codes(*hosts, client_ports=(2001, 2002, 2003))
    assert "client_ports: port_leased" in found


@given(
    zones=st.lists(st.sampled_from("abc"), min_size=1, max_size=6),
    count=st.integers(1, 9),
)
def test_zones_and_the_hosts_of_a_zone_differ_by_at_most_one_member(zones, count):
    hosts = host_candidates(*(machine(n, zone=z) for n, z in enumerate(zones, 1)))
    per_host = Counter(spread_members(count, list(hosts), hosts))
    loads = [[per_host[n] for n in hosts if hosts[n].zone == z] for z in set(zones)]
    assert all(max(load) - min(load) <= 1 for load in loads)
    assert max(map(sum, loads)) - min(map(sum, loads)) <= 1


def test_one_more_member_avoids_the_zone_of_a_host_that_is_not_eligible():
    hosts = host_candidates(machine(1, zone="a"), machine(2, zone="a"), machine(3))
    assert choose_host(["m2", "m3"], ["m1"], hosts) == "m3"
    assert choose_host([], ["m1"], hosts) == ""


def test_a_new_member_is_published_only_in_a_published_cluster():
    assert new_member_address(spec(*THREE, accept=ACCEPT), machine(4)) == "10.0.0.4"
    assert new_member_address(spec(host_candidate()), machine(4)) == ""


def test_losses_of_hosts_and_zones_say_whether_writes_continue():
    made = spec(*THREE, accept=ACCEPT)
    losses = domain_losses(made, {"m1": "east", "m2": "east", "m3": ""})
    assert [str(loss.text) for loss in losses[2:]] == [
        "Losing m3 (etcd3) leaves 2 of 3 voters: writes continue.",
        (
            "Losing zone east (etcd1, etcd2) leaves 1 of 3 voters: writes stop, "
            "because the quorum is 2."
        ),
    ]


def test_losses_count_only_members_that_serve():
    losses = domain_losses(spec(*THREE, accept=ACCEPT), {}, serving={"etcd1", "etcd2"})
    assert [loss.keeps_quorum for loss in losses] == [False, False, True]


def test_process_hosts_of_different_workers_cannot_share_a_cluster():
    hosts = machine(1, HostKind.PROCESS), machine(2, HostKind.PROCESS, worker="w2")
    assert codes(*hosts) == ["hosts: hosts_of_different_workers"]


def test_a_plan_says_who_reaches_a_cluster_on_the_loopback_of_an_ssh_host():
    host = machine(1, HostKind.SYSTEMD, uses_ssh=True)
    text = str(describe_access(spec(host), {"m1": host}))
    assert text == "Any program or web page on m1 can connect."
