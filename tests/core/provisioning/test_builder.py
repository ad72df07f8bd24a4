import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.backups.restore_version import choose_restore_version
from clusters.core.errors import SpecError
from clusters.core.etcd.releases import NEWEST, Version
from clusters.core.provisioning.builder import build_spec
from clusters.core.provisioning.default_release import default_version
from clusters.core.spec import HostKind
from tests.support.builders import (
    host_candidate,
    host_candidates,
    process_host,
    request,
    spec,
)

pytestmark = pytest.mark.quick


def ports(made):
    return [(m.host, m.client_port, m.peer_port) for m in made.members]


def refused(cluster_request, *hosts):
    with pytest.raises(SpecError) as error:
        build_spec(cluster_request, host_candidates(*hosts))
    return [f"{problem.field}: {problem.code}" for problem in error.value.problems]


def test_name_and_host_give_a_complete_spec():
    made = spec(host_candidate(), name="orders")
    assert [member.name for member in made.members] == ["etcd1", "etcd2", "etcd3"]
    assert ports(made) == [
        ("docker", 23791, 23801),
        ("docker", 23792, 23802),
        ("docker", 23793, 23803),
    ]
    assert (made.token, made.version, made.host_kind) == ("orders", "3.7.4", "docker")
    assert (made.bind_address, made.network, made.image) == ("127.0.0.1", "", "")


def test_requested_values_are_kept():
    made = spec(
        size=1,
        cluster_token="t",
        member_names=("x",),
        client_ports=(2379,),
        peer_ports=(2380,),
        network="theirs",
        image="127.0.0.1:5000/etcd:v3.6.17",
        options={"pre_vote": False},
    )
    assert (made.token, made.network) == ("t", "theirs")
    assert (made.image, made.version) == ("127.0.0.1:5000/etcd:v3.6.17", "3.6.17")
    assert (made.members[0].name, ports(made)) == ("x", [("docker", 2379, 2380)])
    assert made.options == {"pre_vote": False}


def test_every_problem_of_a_bad_request_is_raised_at_once():
    assert refused(request(name="A", size=2), host_candidate()) == [
        "name: name_invalid",
        "size: size_even",
    ]


def test_accepted_warning_does_not_block():
    assert spec(size=4, accept=("size_even",)).size == 4


# The version


@pytest.mark.parametrize(
    ("subnet_site", "version"),
    [
        ([host_candidate(versions=("3.6.17", "3.7.4"))], "3.7.4"),
        ([host_candidate(versions=("3.5.36",), pullable=("3.6.17",))], "3.6.17"),
        ([host_candidate(versions=("v3.6.17", "3.99.0", "latest"))], "3.6.17"),
        ([host_candidate(versions=("3.6.17", "3.7.99"))], "3.7.99"),
        (
            [
                host_candidate(versions=("3.5.36", "3.7.4")),
                host_candidate(versions=("3.5.36",)),
            ],
            "3.5.36",
        ),
        (
            [host_candidate(versions=()), host_candidate(versions=("3.5.36",))],
            str(NEWEST),
        ),
        ([host_candidate(versions=())], str(NEWEST)),
        ([host_candidate(facts=None)], str(NEWEST)),
        ([host_candidate(facts=None), host_candidate(versions=("3.5.36",))], "3.5.36"),
        ([process_host(versions=("3.5.1",))], "3.5.1"),
        ([process_host(versions=("3.5.36",), pullable=("3.7.4",))], "3.5.36"),
        ([process_host(versions=(), pullable=("3.7.4", "3.6.17"))], "3.7.4"),
        (
            [
                host_candidate(
                    kind=HostKind.SYSTEMD, versions=("3.5.36",), pullable=("3.6.17",)
                )
            ],
            "3.6.17",
        ),
        ([], str(NEWEST)),
    ],
)
def test_default_is_the_newest_version_on_all_hosts(subnet_site, version):
    assert default_version(subnet_site) == Version.parse(version)


def test_docker_host_accepts_a_version_it_must_pull():
    assert spec(host_candidate(versions=()), version="3.6.17").version == "3.6.17"


@pytest.mark.parametrize("written", ["v3.6.99", " 3.6.99 ", "３.６.99"])  # noqa: RUF001
def test_patch_newer_than_the_panel_is_accepted(written):
    assert spec(version=written).version == "3.6.99"
    assert spec(image="etcd:v3.6.99").version == "3.6.99"
    assert spec(process_host(versions=("3.6.99",)), version=written).version == "3.6.99"


def test_processes_run_what_is_installed():
    host = process_host(versions=("3.5.36", "3.6.17"))
    assert spec(host).version == "3.6.17"
    assert spec(host, version="v3.5.36").version == "3.5.36"
    with pytest.raises(SpecError) as error:
        spec(host, version="3.7.4")
    assert str(error.value) == (
        "etcd 3.7.4 is not available on local. Available: 3.5.36, 3.6.17."
    )
    assert error.value.code == "version_not_on_host"


def test_processes_may_run_what_can_be_fetched():
    host = process_host(versions=("3.5.36",), pullable=("3.7.4",))
    assert spec(host).version == "3.5.36"
    assert spec(host, version="3.6.15").version == "3.6.15"


def test_a_dangerous_default_must_be_accepted_too():
    host = process_host(versions=("3.5.1",))
    cluster_request = request(hosts=("local",))
    assert refused(cluster_request, host) == ["version: release_corrupting"]
    assert spec(host, accept=("release_corrupting",)).version == "3.5.1"


@pytest.mark.parametrize(
    ("installed", "published", "version"),
    [
        (("3.5.1",), ("3.7.4", "3.6.17"), "3.7.4"),
        (("3.5.16", "3.5.1"), ("3.7.4",), "3.7.4"),
        (("3.5.22",), ("3.7.4",), "3.7.4"),
        (("3.6.4",), ("3.7.4",), "3.7.4"),
        (("3.6.4", "3.5.23"), (), "3.5.23"),
        (("3.6.5",), ("3.7.4",), "3.6.5"),
    ],
)
@pytest.mark.parametrize("accept", [(), ("release_corrupting", "release_data_loss")])
def test_the_default_release_has_no_data_loss_bugs(
    installed, published, accept, version
):
    host = process_host(versions=installed, pullable=("3.7.4",), published=published)
    assert spec(host, accept=accept).version == version


@pytest.mark.parametrize("asked", ["", "3.4"])
def test_a_picked_release_with_data_loss_bugs_must_be_accepted(asked):
    host = process_host(versions=("3.5.1", "3.4.23"))
    cluster_request = request(hosts=("local",), version=asked)
    assert refused(cluster_request, host) == ["version: release_data_loss"]
    assert spec(host, version=asked, accept=("release_data_loss",)).version == "3.4.23"


def test_a_named_release_with_data_loss_bugs_needs_no_acceptance():
    assert spec(process_host(versions=("3.5.16",)), version="3.5.16")
    assert spec(image="etcd:v3.5.16").version == "3.5.16"


@pytest.mark.parametrize(
    ("installed", "published", "version"),
    [
        (("3.5.36", "3.6.17"), (), "3.5.36"),
        (("3.5.16", "3.6.17"), (), "3.6.17"),
        (("3.5.1",), ("3.7.4", "3.5.36", "3.4.45"), "3.5.36"),
        (("3.5.16", "3.4.45"), (), "3.5.16"),
    ],
)
def test_a_foreign_snapshot_gets_the_closest_safe_release(
    installed, published, version
):
    host = process_host(versions=installed, pullable=("3.7.4",), published=published)
    assert choose_restore_version("3.5.0", [host]) == version


def test_a_dangerous_version_of_an_image_must_be_accepted_too():
    assert refused(request(image="etcd:v3.5.2"), host_candidate()) == [
        "version: release_corrupting"
    ]


def test_an_unknown_version_of_an_image_is_refused():
    assert refused(request(image="etcd:v9.9.9"), host_candidate()) == [
        "version: version_unknown"
    ]


def test_options_are_validated_against_the_chosen_version():
    old = process_host(versions=("3.5.36",))
    cluster_request = request(hosts=("local",), options={"max_learners": 2})
    assert refused(cluster_request, old) == ["options.max_learners: option_invalid"]
    assert spec(process_host(), options={"max_learners": 2}).version == "3.7.4"


# Hosts and ports


def test_members_are_placed_round_robin_with_ports_per_host():
    engines = host_candidate(), host_candidate("engine-2", leased={23791: "other"})
    made = spec(*engines, network="overlay", size=5)
    assert ports(made) == [
        ("docker", 23791, 23801),
        ("engine-2", 23812, 23822),
        ("docker", 23793, 23803),
        ("engine-2", 23814, 23824),
        ("docker", 23795, 23805),
    ]
    assert made.hosts == ("docker", "engine-2")
    assert [member.name for member in made.on("engine-2")] == ["etcd2", "etcd4"]


def test_blocks_with_a_leased_port_are_skipped():
    leased = {23793: "x", 23821: "y"}
    assert ports(spec(host_candidate(leased=leased)))[0] == ("docker", 23831, 23841)


def test_explicit_port_is_not_allocated_again():
    made = spec(client_ports=(23801, 23802, 23803))
    assert [peer for _, _, peer in ports(made)] == [23821, 23822, 23823]


def test_peer_ports_may_be_named_alone():
    made = spec(peer_ports=(2001, 2002, 2003))
    assert ports(made)[0] == ("docker", 23791, 2001)


def test_a_host_without_free_ports_is_refused():
    full = host_candidate(leased=dict.fromkeys(range(1024, 32768), "x"))
    assert refused(request(), full) == ["hosts: ports_used_up"]


def test_spec_takes_its_kind_from_the_hosts():
    assert spec(process_host()).host_kind is HostKind.PROCESS
    assert spec(host_candidate("w", HostKind.MEMORY)).in_containers


leases = st.sets(st.integers(min_value=23791, max_value=24100), max_size=40)


@given(
    size=st.sampled_from([1, 3, 5, 7]),
    leased=leases,
    hosts=st.integers(min_value=1, max_value=3),
)
def test_no_port_is_allocated_twice(size, leased, hosts):
    leases_by_port = dict.fromkeys(leased, "other")
    there = [host_candidate(f"engine-{n}", leased=leases_by_port) for n in range(hosts)]
    made = spec(*there, size=size, network="overlay")
    pairs = [
        (member.host, port)
        for member in made.members
        for port in (member.client_port, member.peer_port)
    ]
    assert len(pairs) == len(set(pairs)) == 2 * size
    assert not {port for _, port in pairs} & leased


@given(
    size=st.sampled_from([1, 3, 5, 7]),
    name=st.from_regex(r"[a-m]{1,9}", fullmatch=True),
)
def test_building_a_spec_is_deterministic(size, name):
    assert spec(name=name, size=size) == spec(name=name, size=size)
