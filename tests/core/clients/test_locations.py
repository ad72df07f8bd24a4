"""The endpoints for each client location, and the URLs that members advertise."""

from dataclasses import replace

import pytest

from clusters.core.clients.locations import (
    ClientLocation,
    access_by_location,
    describe_access,
    widest_location,
)
from clusters.core.compose.exporter import export_compose
from clusters.core.compose.importer import read_compose
from clusters.core.errors import SpecError
from clusters.core.members.allocation import allocate_members
from clusters.core.members.bind_address import find_changing_members, with_bind_address
from clusters.core.members.relocation import Relocation, relocate_members
from clusters.core.plan.definition import with_member
from clusters.core.provisioning.builder import build_spec
from clusters.core.rollouts.differences import describe_spec, find_differences
from clusters.core.rollouts.fields import THRESHOLDS, WINDOW
from clusters.core.spec import HostKind
from clusters.core.tls.names import server_names
from tests.support.builders import facts, host_candidates, machine, process_host, spec

pytestmark = pytest.mark.quick

ENGINE, UNITS = machine(1), machine(1, HostKind.SYSTEMD)
PROCESSES = replace(process_host(), address="10.0.0.1")
ALL, OWN = "0.0.0.0", "10.0.0.1"
LOOPBACK, NAME, ADDRESS = "127.0.0.1:23791", "a-etcd1:2379", "10.0.0.1:23791"


def summarize(definition, *hosts):
    """Return each location's first endpoint, with a * if auto-sync works there."""
    access = access_by_location(definition, host_candidates(*hosts))
    return [
        one.endpoints[0].address + "*" * one.allows_auto_sync if one.endpoints else None
        for one in map(access.get, ClientLocation)
    ]


def as_before_0_8(definition):
    members = (replace(member, advertised_host="") for member in definition.members)
    return replace(definition, members=tuple(members))


@pytest.mark.parametrize(
    ("host", "bind_address", "expected"),
    [
        (ENGINE, "127.0.0.1", [LOOPBACK, f"{NAME}*", None]),
        (ENGINE, ALL, [f"{LOOPBACK}*", f"{NAME}*", f"{ADDRESS}*"]),
        (ENGINE, OWN, [f"{ADDRESS}*", f"{NAME}*", f"{ADDRESS}*"]),
        (UNITS, "127.0.0.1", [f"{LOOPBACK}*", f"{LOOPBACK}*", None]),
        (UNITS, ALL, [f"{LOOPBACK}*", f"{ADDRESS}*", f"{ADDRESS}*"]),
        (PROCESSES, ALL, [f"{LOOPBACK}*", f"{ADDRESS}*", f"{ADDRESS}*"]),
        (PROCESSES, OWN, [f"{ADDRESS}*"] * 3),
    ],
)
def test_a_new_cluster_has_endpoints_for_each_location(host, bind_address, expected):
    definition = spec(host, bind_address=bind_address, tls=True)

    assert summarize(definition, host) == expected
    certified = server_names(definition, definition.members[0])
    assert {one.partition(":")[0] for one in expected if one} <= {*certified}


@pytest.mark.parametrize(
    ("host", "expected"),
    [
        (ENGINE, [LOOPBACK, NAME, ADDRESS]),
        (UNITS, [f"{LOOPBACK}*", ADDRESS, ADDRESS]),
    ],
)
def test_an_earlier_cluster_keeps_its_urls_and_gets_no_auto_sync(host, expected):
    new = spec(host, bind_address=ALL, tls=True)
    earlier = as_before_0_8(new)

    assert summarize(earlier, host) == expected
    assert "advertised_host" not in earlier.as_json()["members"][0]
    assert earlier.predicted_cluster_id() == new.predicted_cluster_id()


def test_a_location_without_endpoints_has_a_reason_and_a_cure():
    hosts = host_candidates(UNITS)
    remote = access_by_location(spec(UNITS), hosts)[ClientLocation.REMOTE]
    assert str(remote.reason) == "The members listen only on 127.0.0.1 of m1."
    assert "etcdpanel cluster set a --bind-address 0.0.0.0" in str(remote.cure)

    unknown = replace(UNITS, address="")
    definition = spec(unknown, bind_address=ALL, tls=True)
    remote = access_by_location(definition, {"m1": unknown})[ClientLocation.REMOTE]
    assert (remote.endpoints, widest_location(definition)) == ((), "remote")
    assert "etcdpanel host set m1 --advertise-address" in str(remote.cure)


@pytest.mark.parametrize("tls", [False, True])
@pytest.mark.parametrize(
    ("engine", "is_open"),
    [
        ("Docker Engine 20.10.24, API 1.41", True),
        ("Docker Engine 27.5.1, API 1.47", True),
        ("Docker Engine 28.0.0, API 1.48", False),
        ("Podman 5.1.0, API 1.41", False),
    ],
)
def test_loopback_is_not_called_private_before_docker_28(engine, is_open, tls):
    host = machine(1, facts=facts(engine=engine))
    definition, hosts = spec(host, tls=tls), host_candidates(host)
    access = access_by_location(definition, hosts)
    texts = [
        str(describe_access(definition, hosts)),
        *(str(access["machine"].note), str(access["remote"].reason)),
    ]

    warning = "may reach these ports too, because Docker Engine is older than 28 on m1."
    assert [text.endswith(warning) for text in texts] == [is_open] * 3
    assert ("only" in " ".join(texts).lower()) != is_open


def test_the_advice_to_use_loopback_is_qualified_before_docker_28():
    host = machine(1, facts=facts(engine="Docker Engine 20.10.24, API 1.41"))

    with pytest.raises(SpecError) as error:
        spec(host, bind_address=ALL, tls=False)

    assert "may reach even 127.0.0.1" in str(error.value.problems[0].text)


def test_the_hosts_network_comes_with_the_setting_of_docker_desktop():
    access = access_by_location(spec(PROCESSES), host_candidates(PROCESSES))

    assert access["container"].network == "host"
    assert "“Enable host networking”" in str(access["container"].note)


def test_loopback_ports_of_several_machines_are_not_handed_out():
    hosts = machine(1), machine(2), machine(3)

    assert summarize(spec(*hosts, network="overlay"), *hosts) == [
        None,
        f"{NAME}*",
        None,
    ]


def test_a_port_of_another_program_is_left_out_and_ends_auto_sync():
    access = access_by_location(spec(UNITS), host_candidates(UNITS), {"etcd1"})

    assert [one.port for one in access["machine"].endpoints] == [23792, 23793]
    assert not access["machine"].allows_auto_sync


def test_a_container_name_that_dns_cannot_resolve_is_not_used():
    definition = spec(ENGINE, name="c" * 40, size=1, member_names=("m" * 30,))
    access = access_by_location(definition, host_candidates(ENGINE))["container"]

    assert (access.urls, access.network) == ((f"http://{LOOPBACK}",), "host")


@pytest.mark.parametrize(
    ("definition", "url"),
    [
        (spec(ENGINE), "http://a-etcd4:2379"),
        (as_before_0_8(spec(ENGINE)), "http://etcd4:2379"),
        (spec(ENGINE, bind_address=ALL, tls=True), "https://10.0.0.1:23794"),
    ],
)
def test_a_new_member_advertises_what_the_others_do(definition, url):
    (member,) = allocate_members(definition, 1, host_candidates(ENGINE))

    assert definition.client_url(member) == url


def test_members_stop_advertising_a_machine_that_they_have_left():
    relocation = Relocation(
        spec=spec(ENGINE, bind_address=ALL, tls=True),
        unreachable={"m1"},
        candidates=host_candidates(ENGINE, machine(2)),
        hosts=("m2",),
        machines={"m1": "10.0.0.1", "m2": "10.0.0.2"},
    )
    moved = relocate_members(relocation)

    assert {moved.advertised_client(m).host for m in moved.members} == {"10.0.0.2"}


@pytest.mark.parametrize(
    "hosts", [("10.0.0.9",), ("db.example.org",), ("a b",), (ALL,), ("etcd1", "etcd2")]
)
def test_a_host_that_cannot_lead_to_the_member_is_refused(hosts):
    with pytest.raises(SpecError) as error:
        spec(ENGINE, size=1, advertised_hosts=hosts)

    assert [one.code for one in error.value.problems] == ["advertised_host_invalid"]


def imported_url(document, name="b"):
    request = read_compose(document, name=name, version="").request
    accept = ("published_beyond_loopback",)
    request = replace(request, hosts=("m1",), accept=accept)
    definition = build_spec(request, host_candidates(ENGINE))
    return definition.client_url(definition.members[0])


@pytest.mark.parametrize(
    ("advertised", "address", "expected"),
    [
        ("http://etcd:2379", "127.0.0.1", "http://etcd:2379"),
        ("http://Store:2379", "127.0.0.1", "http://Store:2379"),
        ("http://localhost:24141", "127.0.0.1", "http://localhost:24141"),
        ("http://db.example.org:24141", OWN, "http://db.example.org:24141"),
        ("http://10.0.0.1:24141", OWN, "http://10.0.0.1:24141"),
        # Nothing would listen at these.
        ("http://10.0.0.1:24141", "127.0.0.1", "http://b-etcd:2379"),
        ("http://0.0.0.0:2379", "127.0.0.1", "http://b-etcd:2379"),
    ],
)
def test_an_import_keeps_what_its_file_advertises(advertised, address, expected):
    service = {
        "image": "quay.io/coreos/etcd:v3.6.17",
        "container_name": "Store",
        "ports": [f"{address}:24141:2379"],
        "environment": {
            "ETCD_NAME": "etcd",
            "ETCD_LISTEN_CLIENT_URLS": "http://0.0.0.0:2379",
            "ETCD_ADVERTISE_CLIENT_URLS": advertised,
        },
    }

    assert imported_url({"services": {"etcd": service}}) == expected


def test_an_export_keeps_its_names_and_a_copy_of_it_does_not_take_them():
    document = export_compose(spec(ENGINE))

    assert "a-etcd1" in document["services"]["etcd1"]["networks"]["net"]["aliases"]
    assert imported_url(document, "a") == "http://a-etcd1:2379"
    assert imported_url(document, "b") == "http://b-etcd1:2379"
    assert not read_compose(document, name="b", version="").request.member_aliases


def interrupted(definition, **fields):
    """Return the definition after a change has reached only the first member."""
    return with_member(definition, replace(definition.members[0], **fields))


def test_a_new_member_does_not_advertise_the_address_of_an_interrupted_change():
    definition = interrupted(spec(ENGINE), bind_address=OWN, advertised_host=OWN)

    (member,) = allocate_members(definition, 1, host_candidates(ENGINE))

    assert definition.client_url(member) == "http://a-etcd4:2379"


def test_a_recovery_elsewhere_drops_the_address_of_an_interrupted_change():
    before = interrupted(spec(ENGINE), bind_address=OWN, advertised_host=OWN)
    relocation = Relocation(
        spec=before,
        unreachable={"m1"},
        candidates=host_candidates(ENGINE, machine(2)),
        hosts=("m2",),
    )
    moved = relocate_members(relocation)

    assert moved.client_url(moved.members[0]) == f"http://{NAME}"
    assert moved.endpoint(moved.members[0]) == LOOPBACK


@pytest.mark.parametrize(
    ("engines", "bind_address", "hosts"),
    [
        ([ENGINE], OWN, ["DB.example.org"] * 3),
        ([ENGINE, machine(2), machine(3)], ALL, ["etcd1", "etcd2", "etcd3"]),
    ],
)
def test_a_cluster_does_not_differ_from_the_hosts_that_it_was_given(
    engines, bind_address, hosts
):
    given = {"bind_address": bind_address, "advertised_hosts": hosts}
    definition = spec(*engines, tls=True, **given)
    settings = {"snapshots": {"hours": None}, "auto_defragment": False}
    current = describe_spec(definition) | settings | {THRESHOLDS: {}, WINDOW: None}

    assert find_differences(definition, current, given) == {}


def test_setting_all_interfaces_again_advertises_a_new_address_of_the_machine():
    before = spec(ENGINE, bind_address=ALL, tls=True)
    renumbered = replace(ENGINE, address="10.0.0.7")
    assert summarize(before, renumbered)[2] == "10.0.0.7:23791"

    after = with_bind_address(before, ALL, host_candidates(renumbered))

    assert find_changing_members(before, after) == ("etcd1", "etcd2", "etcd3")
    assert summarize(after, renumbered)[2] == "10.0.0.7:23791*"
