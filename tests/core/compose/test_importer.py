"""Import of real-world Compose files."""

from dataclasses import replace
from pathlib import Path

import pytest

from clusters.core.capabilities import PROCESS_HOST
from clusters.core.compose.importer import read_compose
from clusters.core.etcd.ids import as_hex
from clusters.core.provisioning.builder import build_spec
from clusters.core.request import DiscoveryRequest
from clusters.queries.compose.yaml_io import load_compose
from tests.support.builders import host_candidate, host_candidates

pytestmark = pytest.mark.quick

FILES = Path(__file__).parents[2] / "data/compose"


def read(name, **overrides):
    text = (FILES / f"{name}.yml").read_text()
    return read_compose(
        load_compose(text), **{"name": "demo", "version": "", **overrides}
    )


def read_services(services, **top):
    return read_compose({"services": services, **top}, name="demo", version="")


def member(**body):
    return {"image": "quay.io/coreos/etcd:v3.6.17", **body}


def format_lines(lines):
    """Format each report line as "location | message"."""
    return [f"{line.place} | {line.text}" for line in lines]


def codes(reading):
    assert reading.request is None
    assert {problem.field for problem in reading.problems} == {"compose"}
    return [problem.code for problem in reading.problems]


def test_official_static_file_is_imported():
    request = read("static-official").request
    assert (request.name, request.size, request.version) == ("demo", 3, "3.5.1")
    assert (request.bootstrap, request.hosts) == ("static", ())
    assert request.member_names == ("etcd1", "etcd2", "etcd3")
    assert request.cluster_token == "etcd-cluster"
    assert request.client_ports == (23791, 23792, 23793)
    assert request.peer_ports == (23801, 23802, 23803)
    assert (request.bind_address, request.image, request.network) == (
        "127.0.0.1",
        "",
        "",
    )
    host_request = replace(request, hosts=("docker",), accept=("release_corrupting",))
    spec = build_spec(host_request, host_candidates(host_candidate()))
    assert [as_hex(spec.predicted_member_id(m)) for m in spec.members] == [
        "ade526d28b1f92f7",
        "d282ac2ce600c1ce",
        "bd388e7810915853",
    ]
    assert as_hex(spec.predicted_cluster_id()) == "8f2a2ec5c0087dcb"


def test_official_static_file_reports_imported_settings():
    assert format_lines(read("static-official").understood) == [
        "etcd1 | It becomes the member etcd1.",
        "etcd2 | It becomes the member etcd2.",
        "etcd3 | It becomes the member etcd3.",
        "etcd1, etcd2, etcd3: image | etcd 3.5.1, from quay.io/coreos/etcd:v3.5.1.",
        (
            "etcd1, etcd2, etcd3: initial-cluster-token | The cluster token is"
            " etcd-cluster."
        ),
        "etcd1: ports | Port 2379 will be published as 23791.",
        "etcd2: ports | Port 2379 will be published as 23792.",
        "etcd3: ports | Port 2379 will be published as 23793.",
        "etcd1: ports | Port 2380 will be published as 23801.",
        "etcd2: ports | Port 2380 will be published as 23802.",
        "etcd3: ports | Port 2380 will be published as 23803.",
    ]


def test_official_static_file_reports_changes():
    reading = read("static-official")
    all_three = "etcd1, etcd2, etcd3"
    assert sorted(format_lines(reading.changed)) == sorted(
        [
            (
                f"{all_three}: container_name | The panel names the container after "
                "the cluster and the member."
            ),
            (
                f"{all_three}: restart | The restart policy becomes unless-stopped "
                "once the cluster has formed. Until then, a member that fails is not "
                "restarted."
            ),
            *(
                f"etcd{n}: volumes | The member gets a new, empty volume. An "
                f"existing volume etcd{n}_data is not changed."
                for n in (1, 2, 3)
            ),
            "version | Ignored: Compose no longer uses it.",
            (
                f"{all_three}: environment: ALLOW_NONE_AUTHENTICATION | Only the "
                "Bitnami image uses it, not the official one."
            ),
            (
                f"{all_three}: ports | Ports will be published only on 127.0.0.1, not "
                "on every address of the host, because there is no TLS."
            ),
            (
                f"{all_three}: networks | The cluster gets its own network instead of "
                "etcd-net."
            ),
        ]
    )
    assert reading.not_understood == ()
    assert reading.volumes == (
        "demo-etcd1-data",
        "demo-etcd2-data",
        "demo-etcd3-data",
    )


def test_a_single_bitnami_etcd_without_a_version_gets_the_default():
    reading = read("bitnami-one")
    request = reading.request
    assert (request.size, request.version, request.image) == (1, "", "")
    assert (request.client_ports, request.peer_ports) == ((2379,), (2380,))
    assert (
        "etcd: image | docker.io/bitnami/etcd:latest has no version in its tag. The "
        "panel's default version is used."
    ) in format_lines(reading.changed)


def test_latest_tag_uses_the_requested_version():
    reading = read("bitnami-one", version="v3.6.17")
    assert reading.request.version == "3.6.17"
    assert (
        "etcd: image | docker.io/bitnami/etcd:latest: etcd 3.6.17 is used."
        in format_lines(reading.changed)
    )


def test_bitnami_cluster_uses_the_official_image():
    reading = read("bitnami-cluster")
    request = reading.request
    assert (request.version, request.image) == ("3.5.9", "")
    assert request.member_names == ("node1", "node2", "node3")
    assert request.cluster_token == "etcd-tkn"
    assert request.options == {"heartbeat_interval": 250, "election_timeout": 1500}
    assert (request.client_ports, request.peer_ports) == ((), ())
    changed = format_lines(reading.changed)
    assert (
        "node1, node2, node3: image | The official image is used instead of "
        "bitnamilegacy/etcd:3.5.9-debian-11-r4, because the panel knows its paths and "
        "entrypoint."
    ) in changed
    assert (
        "node1: environment: ETCD_DATA_DIR | In its container, the data directory is "
        "/var/lib/etcd, not /bitnami/etcd/data."
    ) in changed


def test_root_password_is_imported_but_not_shown():
    reading = read("bitnami-password")
    assert reading.request.member_names == ("etcd-00",)
    assert reading.request.bind_address == "127.0.0.1"
    assert format_lines(reading.not_understood) == [
        (
            "etcd-00: env_file | The file etcd.env is not available here. Its "
            "settings are ignored. To import them, copy them under environment, or "
            "give the file with --env-file."
        ),
        "etcd-00: environment: ETCD_ON_K8S | Ignored: “ETCD_ON_K8S” is not recognized.",
        "etcd-00: environment: TZ | Ignored: “TZ” is not recognized.",
    ]
    assert reading.request.root_password == "s3cret"
    assert "s3cret" not in str(reading)


def test_command_list_and_long_port_syntax_are_read():
    reading = read("command-list")
    request = reading.request
    assert (request.size, request.version, request.image) == (1, "3.6.17", "")
    assert (request.client_ports, request.peer_ports) == ((12379,), (12380,))
    assert (request.cluster_token, request.bind_address) == ("tkn", "127.0.0.1")
    assert request.options == {
        "log_level": "info",
        "pre_vote": True,
        "quota_backend_bytes": 8_589_934_592,
        "auto_compaction_retention": "1h",
        "watch_progress_notify_interval": "5s",
    }
    assert format_lines(reading.not_understood) == [
        "s1: ulimits | Ignored: “ulimits” is not recognized.",
    ]


def test_etcd_is_found_among_other_services():
    reading = read("command-string")
    request = reading.request
    assert request.member_names == ("etcd",)
    assert request.options == {
        "auto_compaction_mode": "revision",
        "auto_compaction_retention": "1000",
        "quota_backend_bytes": 4_294_967_296,
        "snapshot_count": 50_000,
    }
    changed = format_lines(reading.changed)
    assert "minio | Not imported: it is not a member of the cluster." in changed
    assert (
        "standalone | Not imported: it is not a member of the cluster. It reaches the "
        "cluster at http://etcd:2379 after it joins the network demo-net."
    ) in changed
    assert (
        "etcd: volumes | The host's ./volumes/etcd will not be mounted. The data goes "
        "into a new, empty volume."
    ) in changed


def test_etcd_clients_are_not_members():
    reading = read("with-neighbours")
    assert reading.request.member_names == ("etcd",)
    assert reading.request.version == "3.5.9"
    changed = format_lines(reading.changed)
    assert (
        "apisix, init, browser, later | Not imported: it is not a member of the "
        "cluster. It reaches the cluster at http://etcd:2379 after it joins the "
        "network demo-net."
    ) in changed
    assert (
        "etcd: image | registry.k8s.io/etcd:3.5.9-0 is not a known etcd image. The "
        "official image is used instead."
    ) in changed
    assert format_lines(reading.not_understood) == [
        "etcd: command | Ignored: “surplus” is not recognized."
    ]


def test_token_placeholder_is_not_a_token():
    reading = read("public-placeholder")
    assert reading.request.bootstrap == "discovery_public"
    assert reading.request.network == "etcd-net"
    assert reading.request.discovery == DiscoveryRequest()
    assert reading.discovery_url == "https://discovery.etcd.io/{uuid}"
    assert not reading.discovery_appears_unused
    assert (
        "etcd1, etcd2, etcd3: discovery | https://discovery.etcd.io/{uuid} does not "
        "contain a token. A new one will be used."
    ) in format_lines(reading.changed)


def test_discovery_store_service_is_not_a_member():
    url = (
        "http://etcd-discovery:2379/v2/keys/discovery/"
        "7f6b1f0e-3c0a-4d4e-9a55-0a1f7e7d3c10"
    )
    reading = read("private-discovery")
    request = reading.request
    assert (request.bootstrap, request.version) == ("discovery_v2", "3.5.9")
    assert request.member_names == ("etcd1", "etcd2", "etcd3")
    assert (request.network, request.cluster_token) == ("etcd-net", "")
    assert request.discovery == DiscoveryRequest(url=url)
    assert reading.discovery_url == url
    assert reading.discovery_appears_unused
    assert any(
        line.startswith("etcd-discovery | Ignored: it is the discovery store")
        for line in format_lines(reading.changed)
    )


def test_a_v3_token_and_its_store_are_read():
    reading = read("v3-discovery-3.6")
    assert reading.request.bootstrap == "discovery_v3"
    assert reading.request.discovery == DiscoveryRequest(token="abc123")
    assert reading.discovery_endpoints == ("http://store:2379",)
    assert reading.not_understood == ()


def test_variables_ignored_by_old_etcd_are_reported():
    assert format_lines(read("v3-discovery-3.5").not_understood) == [
        (
            "a, b, c: environment | etcd 3.5.36 silently ignores these variables, so "
            "each member would have formed its own cluster. They work in etcd 3.6.0 "
            "and newer."
        )
    ]


def test_name_server_in_the_file_becomes_managed_dns():
    reading = read("srv")
    request = reading.request
    assert (request.bootstrap, request.cluster_token) == ("dns_srv", "srv-token")
    assert request.member_names == ("n1", "n2", "n3")
    assert request.discovery == DiscoveryRequest(domain="example.test", dns="managed")
    assert not any("Its peer URL is" in line for line in format_lines(reading.changed))


def test_srv_records_of_another_name_server_are_external():
    services = {
        "n1": member(
            dns=["10.0.0.53"],
            command="etcd --name n1 --discovery-srv example.test"
            " --discovery-srv-name blue",
        )
    }
    assert read_services(services).request.discovery == DiscoveryRequest(
        domain="example.test",
        service_name="blue",
        dns="external",
        name_servers=("10.0.0.53",),
    )


def test_variable_defaults_apply_and_names_become_dns_labels():
    reading = read("variables")
    request = reading.request
    assert (request.version, request.member_names) == ("3.6.17", ("etcd-1",))
    assert (request.cluster_token, request.bind_address) == ("pay$day", "0.0.0.0")
    assert request.client_ports == ()
    changed = format_lines(reading.changed)
    for line in (
        "etcd_1: image | ETCD_TAG is “v3.6.17”, the default in the file.",
        (
            "etcd_1 | The member etcd_1 is renamed to etcd-1, because its name is also "
            "its hostname."
        ),
        "etcd_1: hostname | Its hostname is etcd-1.",
        (
            "etcd_1: ports | The panel will choose other ports: 42379 is outside "
            "1024-32767."
        ),
        "etcd_1: profiles | The service is imported regardless of its profiles.",
        (
            "etcd_1: --initial-advertise-peer-urls | Its peer URL is "
            "http://etcd-1:2380, not http://etcd_1:2380, so its member ID differs "
            "from the one in the file."
        ),
    ):
        assert line in changed


def test_variables_without_a_default_are_reported():
    reading = read("variables-open")
    missing = (
        "has no value. Set it in the Compose file or in the .env file that you upload"
        " with it."
    )
    assert codes(reading) == ["compose_variable_missing"] * 4
    assert [str(problem.text) for problem in reading.problems] == [
        f"etcd: environment: The variable ETCD_NAME {missing}",
        (
            "etcd: environment: ETCD_INITIAL_CLUSTER_TOKEN: The variable TOKEN"
            f" {missing} The file says: say which"
        ),
        f"etcd: command: The variable PORT {missing}",
        (
            f"etcd: image: The variable ETCD_VERSION {missing} Or choose a version "
            "for the cluster."
        ),
    ]


def test_requested_version_fills_an_image_variable():
    services = {"etcd": {"image": "quay.io/coreos/etcd:${VERSION}"}}
    reading = read_compose({"services": services}, name="demo", version="3.6.17")
    assert (reading.request.version, reading.request.image) == ("3.6.17", "")


def test_proxies_are_extra_members_after_the_others():
    request = read("proxies").request
    assert (request.size, request.extra_members) == (1, 1)
    assert request.member_names == ("etcd1", "gateway")
    assert request.client_ports == (23791, 23795)
    assert request.peer_ports == ()


def test_members_on_the_hosts_network_keep_their_ports():
    reading = read("host-network")
    request = reading.request
    assert (request.client_ports, request.peer_ports) == (
        (12379, 22379),
        (12380, 22380),
    )
    assert (request.bind_address, request.cluster_token) == ("127.0.0.1", "h")
    assert format_lines(reading.changed)[-1] == (
        "a, b: network_mode | The cluster gets its own network instead of the host's "
        "network."
    )
    assert request.advertised_hosts == ("127.0.0.1", "127.0.0.1")


def test_every_contradiction_is_reported():
    reading = read("contradictions")
    assert codes(reading) == [
        "compose_versions_differ",
        "compose_member_missing",
        "compose_member_unknown",
        "compose_peer_url",
        "compose_peer_url",
        "compose_token",
        "compose_state_existing",
    ]
    messages = [str(problem.text) for problem in reading.problems]
    assert messages[1] == (
        "etcd1: initial-cluster: etcd3 is missing from the initial cluster."
    )
    assert messages[3] == (
        "etcd2: initial-cluster: It is listed as http://elsewhere:2380 but advertises "
        "http://etcd2:2380: etcd would not start."
    )
    assert messages[5] == (
        "etcd2: initial-cluster-token: etcd2 has the token two, but etcd1 has one: "
        "they would not form one cluster."
    )


def test_tls_flags_give_a_tls_cluster_with_new_certificates():
    reading = read("tls")
    assert reading.request.tls
    changed = "\n".join(format_lines(reading.changed))
    assert "with new certificates from new CAs" in changed
    assert "http://" not in changed
    assert not any(
        "PEER_AUTO_TLS" in line for line in format_lines(reading.not_understood)
    )


@pytest.mark.parametrize(
    "flag", ["peer-crl-file", "client-cert-file", "peer-client-key-file"]
)
def test_every_tls_file_is_replaced_rather_than_ignored(flag):
    reading = read_services({"a": member(command=f"etcd --{flag}=/certs/x")})
    assert reading.request.tls
    assert flag not in "\n".join(format_lines(reading.not_understood))


def test_unrelated_members_are_rejected():
    assert codes(read_services({"a": member(), "b": member()})) == [
        "compose_not_one_cluster",
    ]


@pytest.mark.parametrize(
    ("services", "code"),
    [
        ({}, "compose_no_services"),
        ([], "compose_no_services"),
        ({"db": {"image": "postgres:15"}}, "compose_no_etcd"),
        ({"a": None}, "compose_invalid"),
        ({"a": "quay.io/coreos/etcd"}, "compose_invalid"),
        ({f"s{n}": {} for n in range(1000)}, "compose_too_large"),
        ({f"s{n}": member() for n in range(17)}, "compose_members"),
        ({"a": member(command="-x " * 501)}, "compose_invalid"),
        ({"a": member(labels={"x": "y" * 8193})}, "compose_too_large"),
        ({"a": member(ports=["1-200:1-200"])}, "compose_invalid"),
        ({"a": member(ports=["2379"] * 65)}, "compose_invalid"),
        ({"a" * 101: member()}, "compose_invalid"),
        ({"a\x1b[2J": member()}, "compose_invalid"),
        ({"a": member(ports="2379:2379")}, "compose_invalid"),
        ({"a": member(ports=["99999:2379"])}, "compose_invalid"),
        ({"a": member(environment=7)}, "compose_invalid"),
        ({"a": member(command='etcd "--name')}, "compose_invalid"),
        ({"a": member(networks=3)}, "compose_invalid"),
        ({"a": member(extends={"service": "b"})}, "compose_extends"),
        ({"a": member(deploy={"replicas": 3})}, "compose_replicas"),
        ({"a": member(scale="3")}, "compose_replicas"),
        ({"a": member(command="etcd --config-file=/c")}, "compose_config_file"),
        ({"a": member(command="sh -c 'x && etcd --name a'")}, "compose_shell"),
        (
            {"a": member(entrypoint="/start.sh", environment={"ETCD_NAME": "a"})},
            "compose_shell",
        ),
        (
            {
                "a": member(
                    environment={"ETCD_NAME": "x", "ETCD_DISCOVERY_SRV": "d.e"}
                ),
                "b": member(
                    environment={"ETCD_NAME": "x", "ETCD_DISCOVERY_SRV": "d.e"}
                ),
            },
            "compose_name_twice",
        ),
        (
            {"a": member(command="--discovery=http://s/v2/keys/t --discovery-srv=d.e")},
            "compose_modes_differ",
        ),
        ({"a": member(command="--discovery-token=t")}, "compose_discovery_half"),
        ({"a": member(environment={"ETCD_NAME": "a${"})}, "compose_invalid"),
    ],
)
def test_unsupported_services_are_rejected_with_a_code(services, code):
    assert codes(read_services(services))[0] == code


def test_different_discovery_urls_are_rejected():
    services = {
        name: member(command=f"--discovery=http://{host}:2379/v2/keys/d/t")
        for name, host in (("a", "s"), ("b", "127.0.0.1"))
    }
    reading = read_services(services)
    assert codes(reading) == ["compose_discovery_differs"]
    assert str(reading.problems[0].text) == (
        "b: discovery: http://127.0.0.1:2379/v2/keys/d/t here but "
        "http://s:2379/v2/keys/d/t in a: the members would not form one cluster."
    )


@pytest.mark.parametrize(
    "document",
    [[], "text", None, {"services": {1: {}}}, {True: 1}, {"x": {"y": {3: 4}}}],
)
def test_a_document_that_is_no_compose_file_is_refused(document):
    assert codes(read_compose(document, name="demo", version=""))


def test_depth_is_bounded():
    deep = {"services": {}}
    for _ in range(3000):
        deep = {"x": deep}
    assert codes(read_compose(deep, name="demo", version="")) == ["compose_too_large"]


def test_flag_overrides_variable_with_a_notice():
    services = {"a": member(command="--name=b", environment={"ETCD_NAME": "c"})}
    reading = read_services(services)
    assert reading.request.member_names == ("b",)
    assert (
        "a: command | The environment variable and the flag --name are both set, "
        "which etcd does not accept. The flag is used."
    ) in format_lines(reading.changed)


def test_report_length_is_bounded():
    many = {f"ETCD_X{number}": "y" for number in range(5000)}
    reading = read_services({"a": member(environment=many)})
    assert len(reading.not_understood) == 300


def test_report_lines_serialize_to_json():
    line = read("bitnami-one").changed[0]
    assert line.as_json()["services"] == ["etcd"]
    assert line.as_json()["key"] == "volumes"


def test_first_members_option_applies_to_all():
    peers = "a=http://a:2380,b=http://b:2380"
    services = {
        name: member(
            command=f"--name={name} --initial-cluster={peers} --snapshot-count={count}"
            f" --initial-advertise-peer-urls=http://{name}:2380"
        )
        for name, count in (("a", 5000), ("b", 7000))
    }
    reading = read_services(services)
    assert reading.request.options == {"snapshot_count": 5000}
    assert (
        "b: --snapshot-count | --snapshot-count is 7000 here but 5000 in an earlier "
        "service. All members share one value: 5000."
    ) in format_lines(reading.changed)


def test_huge_number_stays_a_truncated_string():
    services = {"a": member(command=f"--snapshot-count={'9' * 5000}")}
    request = read_services(services).request
    assert request.options == {"snapshot_count": "9" * 80}


@pytest.mark.parametrize(
    ("image", "given", "expected"),
    [
        ("quay.io/coreos/etcd:v3.5.36", "", ("", "3.5.36")),
        ("quay.io/coreos/etcd:v3.5.36", "3.6.17", ("", "3.6.17")),
        ("quay.io/coreos/etcd", "", ("", "")),
        ("quay.io/coreos/etcd:v3.5", "", ("", "3.5.36")),
        ("gcr.io/etcd-development/etcd:v3.6.17-arm64", "", ("", "3.6.17")),
        (
            f"quay.io/coreos/etcd:v3.6.17@sha256:{'a' * 64}",
            "",
            (f"quay.io/coreos/etcd:v3.6.17@sha256:{'a' * 64}", "3.6.17"),
        ),
        (
            "my.host:5000/coreos/etcd:v3.6.17",
            "",
            ("my.host:5000/coreos/etcd:v3.6.17", "3.6.17"),
        ),
        (
            "my.host:5000/coreos/etcd:v3.6.17",
            "3.7.4",
            ("my.host:5000/coreos/etcd", "3.7.4"),
        ),
        ("my.host:5000/coreos/etcd:latest", "", ("my.host:5000/coreos/etcd", "")),
        ("my.host:5000/bitnami/etcd:3.5.9", "", ("", "3.5.9")),
        ("mine/etcd:v3.6.17", "", ("", "3.6.17")),
        ("theirs/etcd:v9", "", ("", "")),
    ],
)
def test_requested_image_and_version(image, given, expected):
    services = {"etcd": {"image": image}}
    reading = read_compose({"services": services}, name="demo", version=given)
    assert (reading.request.image, reading.request.version) == expected


def test_configured_repository_is_not_a_custom_image():
    document = {"services": {"etcd": {"image": "mine.local/etcd-copy:v3.6.17"}}}
    reading = read_compose(
        document, name="demo", version="", repository="mine.local/etcd-copy"
    )
    assert (reading.request.image, reading.request.version) == ("", "3.6.17")


@pytest.mark.parametrize(
    ("ports", "client", "bind"),
    [
        (["127.0.0.1:23791:2379"], (23791,), "127.0.0.1"),
        (["10.0.0.5:23791:2379"], (23791,), "10.0.0.5"),
        (["0.0.0.0:23791:2379", "127.0.0.1:23801:2380"], (23791,), "127.0.0.1"),
        (["[::1]:23791:2379"], (23791,), "127.0.0.1"),
        (["23791:2379"], (23791,), "127.0.0.1"),
        (["2379"], (), "127.0.0.1"),
        (["443:2379"], (), "127.0.0.1"),
        (["23791:2379/udp"], (), "127.0.0.1"),
        ([{"target": 2379, "published": 23791}], (23791,), "127.0.0.1"),
        ([2379], (), "127.0.0.1"),
    ],
)
def test_requested_ports_and_bind_address(ports, client, bind):
    request = read_services({"etcd": member(ports=ports)}).request
    assert (request.client_ports, request.bind_address) == (client, bind)


def test_nonstandard_container_port_is_mapped():
    services = {
        "etcd": member(
            command="--listen-client-urls=http://0.0.0.0:4001", ports=["23791:4001"]
        )
    }
    assert read_services(services).request.client_ports == (23791,)


@pytest.mark.parametrize(
    ("networks", "top", "expected"),
    [
        (["net"], {"net": {"external": True}}, "net"),
        (["net"], {"net": {"external": True, "name": "real"}}, "real"),
        (["net"], {"net": {"external": {"name": "old"}}}, "old"),
        (["net"], {"net": {"external": False, "name": "real"}}, ""),
        (["net"], {"net": None}, ""),
        ({"net": {"aliases": ["x"]}}, {"net": {"external": "true"}}, "net"),
        (None, {}, ""),
    ],
)
def test_only_external_networks_are_requested(networks, top, expected):
    reading = read_services({"etcd": member(networks=networks)}, networks=top)
    assert reading.request.network == expected


def test_a_service_without_networks_is_on_the_default_one():
    shared = {"default": {"external": True, "name": "shared"}}
    reading = read_services({"etcd": member()}, networks=shared)
    assert reading.request.network == "shared"
    assert "etcd: networks | It joins the network shared." in format_lines(
        reading.understood
    )


@pytest.mark.parametrize("body", [{"deploy": {"replicas": 0}}, {"scale": "0"}])
def test_service_scaled_to_zero_is_skipped(body):
    reading = read_services({"old": member(**body), "etcd": member()})
    assert reading.request.member_names == ("etcd",)
    assert "old | Ignored: it is scaled to 0 containers." in format_lines(
        reading.changed
    )


SERVER = "ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379"


@pytest.mark.parametrize(
    "body",
    [
        {"image": "${ETCD_IMAGE}", "environment": [SERVER]},
        {"build": ".", "environment": [SERVER]},
        {"build": ".", "command": ["--listen-client-urls", "http://0.0.0.0:2379"]},
        {"image": "example/store", "command": "--initial-cluster=a=http://a:2380"},
    ],
)
def test_server_settings_identify_a_member_with_any_image(body):
    reading = read_compose({"services": {"a": body}}, name="demo", version="3.6.17")
    assert [p.code for p in reading.problems] in ([], ["compose_peer_url"])
    assert "a | It becomes the member a." in format_lines(reading.understood)


def test_unresolved_image_is_the_only_problem_reported():
    reading = read_services({"a": {"image": "${IMAGE}", "environment": [SERVER]}})
    assert codes(reading) == ["compose_variable_missing"]


def test_service_names_become_member_aliases():
    services = {
        "store": member(
            container_name="shop-kv",
            hostname="kv.example.test",
            networks={"back": {"aliases": ["etcd", "n1", "not a name"]}},
            environment={"ETCD_NAME": "n0"},
            command="etcd --advertise-client-urls http://127.0.0.1:12379"
            " --discovery http://d/v2/keys/a/b",
        ),
        "n1": member(command="etcd --discovery http://d/v2/keys/a/b"),
    }
    reading = read_services(services)
    names = ("etcd", "kv.example.test", "shop-kv", "store")
    assert reading.request.member_aliases == {"n0": names}
    assert (
        f"store | Other containers can also reach it as {', '.join(names)}."
        in format_lines(reading.understood)
    )
    changed = format_lines(reading.changed)
    assert "store | n1 is now the name of another member." in changed


@pytest.mark.parametrize(
    ("volume", "words"),
    [
        ("/var/lib/etcd", "The member gets a new, empty volume."),
        ("C:\\data:/var/lib/etcd", "The host's C:\\data will not be mounted. The data"),
        ("./etcd.yml:/etc/etcd.yml:ro", "/etc/etcd.yml will not be mounted."),
        ({"type": "volume", "target": "/data"}, "The member gets a new, empty volume"),
    ],
)
def test_each_volume_change_is_reported(volume, words):
    reading = read_services({"etcd": member(volumes=[volume])})
    messages = [str(line.text) for line in reading.changed if line.key == "volumes"]
    assert [text.startswith(words) for text in messages] == [True]


def test_process_members_have_no_image_network_or_volume():
    text = (FILES / "static-official.yml").read_text()
    shared = load_compose(text)
    shared["networks"] = {"etcd-net": {"external": True}}
    reading = read_compose(shared, name="demo", version="", capabilities=PROCESS_HOST)
    request = reading.request
    assert (request.network, request.image, reading.volumes) == ("", "", ())
    assert request.member_aliases == {}
    messages = " ".join(format_lines((*reading.changed, *reading.understood)))
    assert "its own network" not in messages
    assert "It joins the network" not in messages
    assert "new, empty volume" not in messages
    all_three = "etcd1, etcd2, etcd3"
    for line in (
        (
            f"{all_three}: image | Processes do not use quay.io/coreos/etcd:v3.5.1. "
            "They need etcd 3.5.1 on this machine."
        ),
        (
            f"{all_three}: networks | Ignored: the members will run as processes on "
            "this machine."
        ),
        (
            f"{all_three}: volumes | Its data goes into a new, empty folder of the "
            "panel."
        ),
        (
            f"{all_three}: --initial-advertise-peer-urls | The members get other IDs "
            "than in the file: IDs derive from the peer URLs, and processes cannot use "
            "the services' names in them. On a Docker host, they keep their IDs."
        ),
    ):
        assert line in format_lines(reading.changed)


def test_non_etcd_ports_are_not_published():
    reading = read_services({"etcd": member(ports=["6443:6443", "23791:2379"])})
    assert "etcd: ports | Port 6443 will not be published." in format_lines(
        reading.changed
    )


def test_etcdctl_script_is_not_a_member():
    actor = member(command="sh -c 'sleep 5; exec etcdctl --endpoints=a:2379 put k v'")
    reading = read_services({"a": member(command="etcd"), "seed": actor})
    assert reading.problems == ()
    assert reading.request.size == 1


@pytest.mark.parametrize(
    "environment",
    [{"ETCD_USE_EMBED": True}, ["ETCD_USE_EMBED=true", "ETCD_DATA_DIR=/d"]],
)
def test_an_embedded_etcd_is_to_be_connected(environment):
    milvus = {"image": "milvusdb/milvus", "command": ["milvus", "run", "standalone"]}
    reading = read_services({"milvus": milvus | {"environment": environment}})
    assert codes(reading) == ["compose_no_etcd"]
    assert "cluster connect" in str(reading.problems[0].text)
