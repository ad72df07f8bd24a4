"""Validation of a request's discovery settings, field by field."""

import pytest

from clusters.core.discovery.validation import FIELDS, discovery_problems
from clusters.core.errors import SpecError
from clusters.core.etcd.ids import cluster_id, member_id
from clusters.core.etcd.releases import Version
from clusters.core.provisioning.builder import build_spec
from clusters.core.provisioning.default_release import default_version
from clusters.core.request import (
    ClusterRequest,
    DiscoveryRequest,
    DiscoveryResources,
    StoreCandidate,
)
from clusters.core.spec import BootstrapMode, ClusterSpec, HostKind, Role
from tests.support.builders import (
    host_candidate,
    host_candidates,
    process_host,
    request,
)

pytestmark = pytest.mark.quick

TOKEN = "0f" * 16
STORE = StoreCandidate(
    name="meet",
    protocol="v2",
    panel_url="http://127.0.0.1:23790",
    host="docker",
    host_kind=HostKind.DOCKER,
    network="meet-net",
    client_port=23790,
)
V3 = StoreCandidate(
    name="three", protocol="v3", panel_url="http://s:1", member_url="http://s:1"
)
PROCESS_STORE = StoreCandidate(
    name="near",
    protocol="v2",
    panel_url="http://127.0.0.1:23790",
    host="local",
    host_kind=HostKind.PROCESS,
    client_port=23790,
)
VERSION_BY_MODE = {
    "static": "3.7.4",
    "discovery_v2": "3.5.36",
    "discovery_public": "3.6.17",
    "discovery_v3": "3.6.17",
    "dns_srv": "3.7.4",
}


def discovery_stores(*stores):
    return DiscoveryResources(stores={one.name: one for one in stores})


def problems(mode, *stores, at=None, network="", **given):
    asked = {
        name: given.pop(name) for name in ("size", "extra_members") if name in given
    }
    version = given.pop("version", VERSION_BY_MODE[mode])
    there = host_candidates(at or host_candidate())
    wanted = request(
        bootstrap=mode,
        hosts=tuple(there),
        version=version,
        network=network,
        discovery=DiscoveryRequest(**given),
        **asked,
    )
    found = discovery_problems(wanted, there, discovery_stores(*stores))
    return [f"{problem.field}: {problem.code}" for problem in found]


# Fields


@pytest.mark.parametrize("mode", list(BootstrapMode))
def test_a_field_that_the_mode_does_not_use_is_refused(mode):
    names = set(DiscoveryRequest.__dataclass_fields__)
    values = dict.fromkeys(names, "x") | {"name_servers": ("x",), "addresses": ("x",)}
    for name in sorted(names - FIELDS[mode]):
        found = problems(mode.value, STORE, V3, **{name: values[name]})
        assert f"discovery.{name}: discovery_field_unused" in found


@pytest.mark.parametrize("mode", list(BootstrapMode))
def test_incompatible_version_is_reported_on_the_mode_field(mode):
    wrong = {
        "discovery_v2": ("3.7.4", "v2_discovery_gone"),
        "discovery_public": ("3.7.4", "public_discovery_gone"),
        "discovery_v3": ("3.5.36", "v3_discovery_not_yet"),
        "dns_srv": ("3.4.45", "srv_needs_tls"),
    }
    if mode in wrong:
        version, code = wrong[mode]
        found = problems(mode.value, STORE, V3, version=version)
        assert f"bootstrap: {code}" in found


@pytest.mark.parametrize(
    ("extra", "found"),
    [
        (0, []),
        (1, []),
        (-1, ["extra_members: extra_members_invalid"]),
        (99, ["extra_members: extra_members_invalid"]),
    ],
)
def test_extra_members_are_bounded(extra, found):
    assert problems("discovery_v2", STORE, extra_members=extra) == found


# Stores


@pytest.mark.parametrize(
    ("mode", "stores", "given", "found"),
    [
        ("discovery_v2", (STORE,), {}, []),
        ("discovery_v2", (), {}, ["discovery.store: store_missing"]),
        ("discovery_v2", (V3,), {}, ["discovery.store: store_missing"]),
        (
            "discovery_v2",
            (STORE,),
            {"store": "x"},
            ["discovery.store: store_unknown"],
        ),
        (
            "discovery_v2",
            (STORE, V3),
            {"store": "three"},
            ["discovery.store: store_protocol"],
        ),
        (
            "discovery_v3",
            (STORE, V3),
            {"store": "meet"},
            ["discovery.store: store_protocol"],
        ),
        ("discovery_v3", (V3,), {}, []),
        ("discovery_v2", (PROCESS_STORE,), {}, ["discovery.store: store_out_of_reach"]),
        ("discovery_v2", (STORE,), {"token": "mine"}, []),
        (
            "discovery_v2",
            (STORE,),
            {"token": "a/b"},
            ["discovery.token: ticket_invalid"],
        ),
        (
            "discovery_v3",
            (V3,),
            {"token": "../x"},
            ["discovery.token: ticket_invalid"],
        ),
        (
            "discovery_v3",
            (V3,),
            {"token": "_config"},
            ["discovery.token: ticket_invalid"],
        ),
    ],
)
def test_store_must_exist_match_the_protocol_and_be_reachable(
    mode, stores, given, found
):
    assert problems(mode, *stores, **given) == found


def test_processes_reach_a_store_of_processes():
    assert problems("discovery_v2", PROCESS_STORE, at=process_host()) == []


# Custom URLs


@pytest.mark.parametrize(
    ("url", "found"),
    [
        ("http://s:2379/v2/keys/discovery/t", []),
        ("http://s:2379/v2/keys/_etcd/registry/t", []),
        ("http://s:2379/v2/keys/a/b/c/d", []),
        ("http://s:2379/v2/keys", ["discovery.url: discovery_url_path"]),
        ("http://s:2379/v2/keys/", ["discovery.url: discovery_url_path"]),
        ("http://s:2379/v2/keys/t/", ["discovery.url: discovery_url_path"]),
        ("http://s:2379/v2/keys//t", ["discovery.url: discovery_url_invalid"]),
        ("http://s:2379/v2/keys/../t", ["discovery.url: discovery_url_invalid"]),
        (f"http://s:2379/{TOKEN}", ["discovery.url: discovery_url_path"]),
        ("http://s:2379/v2/keys/{uuid}", ["discovery.url: discovery_url_invalid"]),
        ("s:2379/v2/keys/t", ["discovery.url: discovery_url_invalid"]),
        ("http://u:p@s/v2/keys/t", ["discovery.url: discovery_url_invalid"]),
        ("http://127.0.0.1:1/v2/keys/t", ["discovery.url: discovery_url_loopback"]),
        ("http://localhost:1/v2/keys/t", ["discovery.url: discovery_url_loopback"]),
        ("http://169.254.169.254/v2/keys/t", ["discovery.url: discovery_url_invalid"]),
    ],
)
def test_custom_url_is_validated_strictly(url, found):
    assert problems("discovery_v2", url=url) == found


def test_processes_may_use_a_loopback_url():
    url = "http://127.0.0.1:1/v2/keys/t"
    assert problems("discovery_v2", at=process_host(), url=url) == []


def test_url_conflicts_with_store_and_token():
    url = "http://s:2379/v2/keys/t"
    found = problems("discovery_v2", STORE, url=url, store="meet", token="t")
    assert found == [
        "discovery.store: discovery_said_twice",
        "discovery.token: discovery_said_twice",
    ]


# The public service


@pytest.mark.parametrize(
    ("given", "found"),
    [
        ({}, []),
        ({"service": "http://d.test:8087"}, []),
        ({"service": "d.test"}, ["discovery.service: service_address_invalid"]),
        ({"service": "http://127.0.0.1:1"}, ["discovery.service: service_loopback"]),
        ({"url": f"http://d.test/{TOKEN}"}, []),
        ({"url": f"http://d.test/{TOKEN[:-1]}"}, ["discovery.url: discovery_url_path"]),
        ({"url": f"http://d.test/x/{TOKEN}"}, ["discovery.url: discovery_url_path"]),
        (
            {"url": f"http://e.test/{TOKEN}", "service": "http://d.test"},
            ["discovery.url: service_answer_foreign"],
        ),
    ],
)
def test_public_service_and_its_token_url_are_validated(given, found):
    assert problems("discovery_public", **given) == found


# Specs


def draft_spec(mode, *stores, at=None, **asked):
    there = host_candidates(at or host_candidate())
    wanted = request(bootstrap=mode, hosts=tuple(there), **asked)
    return build_spec(wanted, there, discovery_stores(*stores))


@pytest.mark.parametrize(
    ("mode", "version"),
    [
        ("static", "3.7.4"),
        ("discovery_v2", "3.6.17"),
        ("discovery_public", "3.6.17"),
        ("discovery_v3", "3.7.4"),
        ("dns_srv", "3.7.4"),
    ],
)
def test_the_default_version_is_the_newest_that_fits_the_mode(mode, version):
    zone = DiscoveryRequest(domain="ex.test") if mode == "dns_srv" else None
    asked = {"discovery": zone} if zone else {}
    assert draft_spec(mode, STORE, V3, **asked).version == version


def test_proxies_choose_an_older_version_and_so_do_v2_stores():
    assert draft_spec("discovery_v2", STORE, extra_members=1).version == "3.5.36"
    assert draft_spec("static", size=1, serves="v2").version == "3.5.36"
    assert draft_spec("static", size=1, serves="v3").version == "3.7.4"
    only = host_candidate(versions=("3.7.4",))
    asked = request(bootstrap="discovery_v2")
    assert default_version([only], asked) == Version.parse("3.6.17")


def test_extra_members_come_last_as_proxies():
    made = draft_spec("discovery_v2", STORE, size=3, extra_members=2)
    assert [m.name for m in made.voters] == ["etcd1", "etcd2", "etcd3"]
    assert [m.name for m in made.proxies] == ["etcd4", "etcd5"]
    assert [m.role for m in made.members] == [Role.VOTER] * 3 + [Role.PROXY] * 2
    assert len({p for m in made.members for p in (m.client_port, m.peer_port)}) == 10


def test_member_names_must_cover_proxies_too():
    names = ("a", "b", "c", "d")
    made = draft_spec("discovery_v2", STORE, extra_members=1, member_names=names)
    assert made.proxies[0].name == "d"
    with pytest.raises(SpecError) as error:
        draft_spec("discovery_v2", STORE, extra_members=1, member_names=names[:3])
    assert error.value.code == "member_names_count"


def test_duplicate_names_are_rejected_up_front():
    """A v3 store does not detect them, and the cluster fails."""
    with pytest.raises(SpecError) as error:
        draft_spec("discovery_v3", V3, member_names=("a", "b", "a"))
    assert error.value.code == "member_name_twice"


# IDs


def test_v2_ids_derive_from_the_full_url():
    url = "http://meet:2379/v2/keys/discovery/t"
    made = draft_spec("discovery_v2", STORE, discovery=DiscoveryRequest(url=url))
    ids = [member_id([f"http://etcd{n}:2380"], url) for n in (1, 2, 3)]
    assert [made.predicted_member_id(m) for m in made.voters] == ids
    assert made.predicted_cluster_id() == cluster_id(ids)


def test_v3_ids_derive_from_the_token():
    made = draft_spec("discovery_v3", V3, discovery=DiscoveryRequest(token="t"))
    ids = [member_id([f"http://etcd{n}:2380"], "t") for n in (1, 2, 3)]
    assert made.predicted_cluster_id() == cluster_id(ids)


def test_srv_ids_derive_from_the_cluster_token_and_fqdns():
    made = draft_spec("dns_srv", discovery=DiscoveryRequest(domain="ex.test"))
    ids = [member_id([f"http://etcd{n}.ex.test:2380"], "a") for n in (1, 2, 3)]
    assert made.predicted_cluster_id() == cluster_id(ids)


def test_ids_are_unknown_without_a_token_and_for_proxies():
    made = draft_spec("discovery_v2", STORE, extra_members=1)
    assert made.predicted_cluster_id() == 0
    own = DiscoveryRequest(token="t")
    made = draft_spec("discovery_v2", STORE, extra_members=1, discovery=own)
    assert made.predicted_member_id(made.proxies[0]) == 0
    assert made.predicted_member_id(made.voters[0]) != 0


# Serialization


def test_specs_and_requests_round_trip_in_every_mode():
    asked = {
        "discovery_v2": {"discovery": DiscoveryRequest(token="t"), "extra_members": 1},
        "dns_srv": {
            "discovery": DiscoveryRequest(
                domain="ex.test",
                subnet="10.213.7.0/24",
                addresses=("10.213.7.21", "10.213.7.22", "10.213.7.23"),
                name_servers=("10.0.0.53",),
                dns="external",
            )
        },
    }
    for mode in BootstrapMode:
        made = draft_spec(mode.value, STORE, V3, **asked.get(mode.value, _srv(mode)))
        assert ClusterSpec.from_json(made.as_json()) == made
        wanted = request(bootstrap=mode.value, **asked.get(mode.value, {}))
        assert ClusterRequest.from_json(wanted.as_json()) == wanted


def _srv(mode):
    is_srv = mode == BootstrapMode.DNS_SRV
    return {"discovery": DiscoveryRequest(domain="ex.test")} if is_srv else {}


def test_rows_without_discovery_fields_are_still_read():
    made = draft_spec("static")
    old = made.as_json()
    for name in ("ticket", "serves", "store_volume"):
        del old[name]
    for member in old["members"]:
        del member["address"]
    assert ClusterSpec.from_json(old) == made
    asked = request().as_json()
    for name in ("discovery", "extra_members", "serves", "volume"):
        del asked[name]
    assert ClusterRequest.from_json(asked) == request()
