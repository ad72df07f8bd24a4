from dataclasses import replace

import pytest

from clusters.core.compose.bootstrap import has_real_token
from clusters.core.compose.importer import read_compose
from clusters.core.compose.tokens import (
    TokenChoice,
    needs_renewal,
    resolve_subnet,
    resolve_token,
)
from clusters.core.request import (
    NO_DISCOVERY_RESOURCES,
    DiscoveryRequest,
    DiscoveryResources,
    StoreCandidate,
)
from clusters.core.spec import HostKind

pytestmark = pytest.mark.quick

HEX = "3e86b59982e49066c5d813af1c2e2579"
V2_URL = "http://etcd-discovery:2379/v2/keys/discovery/own"
STORES = DiscoveryResources(
    stores={
        "etcd-discovery": StoreCandidate(
            name="etcd-discovery",
            protocol="v2",
            panel_url="http://127.0.0.1:23790",
            host="docker",
            host_kind=HostKind.DOCKER,
            client_port=23790,
        ),
        "beside": StoreCandidate(
            name="beside",
            protocol="v3",
            panel_url="http://s:2379",
            member_url="http://s:2379",
        ),
    }
)


def read(*flags):
    image = "quay.io/coreos/etcd:v3.6.17"
    services = {"a": {"image": image, "command": ["--name=a", *flags]}}
    return read_compose({"services": services}, name="demo", version="")


def v3(endpoints="http://s:2379", token="t"):
    return read(f"--discovery-endpoints={endpoints}", f"--discovery-token={token}")


@pytest.mark.parametrize(
    "url",
    [
        f"https://discovery.etcd.io/{HEX}",
        V2_URL,
        "http://10.0.0.5:2379/v2/keys/_etcd/registry/6c007a14875d53d9bf0ef5a6fc0257c8",
        "http://mine:8087/my-token",
    ],
)
def test_a_url_with_a_token_looks_fresh(url):
    assert has_real_token(url)


@pytest.mark.parametrize(
    "url",
    [
        "https://discovery.etcd.io/{uuid}",
        "https://discovery.etcd.io/${TOKEN}",
        "https://discovery.etcd.io/$TOKEN",
        "https://discovery.etcd.io/<token>",
        "https://discovery.etcd.io/<your-token>",
        "https://discovery.etcd.io/YOUR_TOKEN",
        "https://discovery.etcd.io/xxxxxxxx",
        "https://discovery.etcd.io/",
        "https://discovery.etcd.io/short",
        "https://discovery.etcd.io/...",
        f"https://discovery.etcd.io/{HEX}/",
        "http://s:2379/v2/keys/discovery/uuid",
        "http://s:2379/v2/keys/discovery/your-token-here",
        "http://s:2379/v2/keys",
        "http://s:2379",
        "${DISCOVERY_URL}",
        "http://[::1/x",
        "",
    ],
)
def test_token_placeholder_does_not_look_fresh(url):
    assert not has_real_token(url)


def test_a_fresh_looking_url_is_kept():
    request, problems = resolve_token(
        read(f"--discovery={V2_URL}"), TokenChoice.KEEP, STORES
    )
    assert problems == ()
    assert request.discovery == DiscoveryRequest(url=V2_URL)


def test_used_url_is_not_kept():
    reading = read(f"--discovery={V2_URL}")
    assert needs_renewal(reading, {V2_URL})
    _, problems = resolve_token(reading, TokenChoice.KEEP, STORES, {V2_URL})
    assert [(problem.field, problem.code) for problem in problems] == [
        ("discovery", "discovery_not_fresh")
    ]


def test_a_placeholder_is_not_kept_but_may_be_renewed():
    reading = read("--discovery=https://discovery.etcd.io/{uuid}")
    assert needs_renewal(reading)
    assert resolve_token(reading, TokenChoice.KEEP, STORES)[1]
    request, problems = resolve_token(reading, TokenChoice.RENEW, STORES)
    assert problems == ()
    assert (request.bootstrap, request.discovery) == (
        "discovery_public",
        DiscoveryRequest(),
    )


def test_renewed_private_url_uses_the_same_store():
    reading = read("--discovery=http://etcd-discovery:2379/v2/keys/discovery/${ID}")
    request, problems = resolve_token(reading, TokenChoice.RENEW, STORES)
    assert problems == ()
    assert request.discovery == DiscoveryRequest(store="etcd-discovery")


def test_renewed_url_of_an_unknown_store_uses_any_store():
    reading = read("--discovery=http://elsewhere:2379/v2/keys/discovery/x")
    request, _ = resolve_token(reading, TokenChoice.RENEW, STORES)
    assert (request.bootstrap, request.discovery) == (
        "discovery_v2",
        DiscoveryRequest(),
    )


def test_a_v3_token_is_kept_with_the_store_of_its_endpoint():
    request, problems = resolve_token(v3(), TokenChoice.KEEP, STORES)
    assert problems == ()
    assert request.discovery == DiscoveryRequest(token="t", store="beside")


def test_v3_token_of_an_unknown_store_is_rejected():
    _, problems = resolve_token(v3(), TokenChoice.KEEP, NO_DISCOVERY_RESOURCES)
    assert [problem.code for problem in problems] == ["compose_store_unknown"]
    assert "http://s:2379 is not a discovery store" in str(problems[0].text)


def test_static_file_has_no_token_to_resolve():
    reading = read("--initial-cluster=a=http://a:2380")
    assert resolve_token(reading, TokenChoice.KEEP, NO_DISCOVERY_RESOURCES) == (
        reading.request,
        (),
    )
    assert not needs_renewal(reading)


def srv(dns="managed"):
    metadata = {
        "bootstrap": "dns_srv",
        "discovery": {
            "domain": "a.test",
            "dns": dns,
            "subnet": "10.213.7.0/24",
            "addresses": ["10.213.7.11"],
        },
    }
    services = {"a": {"image": "quay.io/coreos/etcd:v3.6.17"}}
    document = {"services": services, "x-etcdpanel": metadata}
    return read_compose(document, name="demo", version="")


def test_subnet_used_by_another_cluster_is_dropped():
    in_use = DiscoveryResources(subnets=("10.213.7.0/24",))
    settled = resolve_subnet(srv(), in_use)
    assert settled.request.discovery == DiscoveryRequest(domain="a.test", dns="managed")
    assert str(settled.changed[-1].text) == (
        "Another cluster uses the subnet 10.213.7.0/24. The panel will choose a free "
        "one."
    )


def test_subnet_is_kept_if_free_or_dns_is_external():
    in_use = DiscoveryResources(subnets=("10.213.7.0/24",))
    assert resolve_subnet(srv(), NO_DISCOVERY_RESOURCES) == srv()
    assert resolve_subnet(srv("external"), in_use) == srv("external")


def test_failed_import_has_no_token_to_resolve():
    reading = replace(read(), request=None)
    assert resolve_token(reading, TokenChoice.RENEW, NO_DISCOVERY_RESOURCES) == (
        None,
        (),
    )
