"""Flags, IDs and spec hashes of members, as earlier releases computed them.

A different hash makes the panel recreate a running member after an upgrade, and a
different ID makes it disown one. Never change a value in member_identity.json.
"""

import json
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from clusters.core.discovery_config import DiscoveryConfig, StoreAccess
from clusters.core.etcd.ids import as_hex
from clusters.core.spec import (
    BY_REGISTRY,
    BootstrapMode,
    ClusterSpec,
    HostKind,
    MemberSpec,
    Role,
)
from clusters.discovery.srv import SrvDiscovery
from clusters.discovery.static import StaticDiscovery
from clusters.discovery.token_bootstrap import RegistryDiscovery
from clusters.engine.steps.members import build_launch

PINNED = Path(__file__).with_name("member_identity.json")
FIRST = MemberSpec(name="etcd1", host="h", client_port=23791, peer_port=23801)
SECOND = MemberSpec(name="etcd2", host="h", client_port=23792, peer_port=23802)
V2 = DiscoveryConfig(url="http://store:2379/v2/keys/_etcd/registry/t0")
V3 = DiscoveryConfig(token="t0", endpoints=("https://store:2379", "https://other:2379"))
SRV = DiscoveryConfig(domain="a.test", service_name="x", name_servers=("10.213.0.2",))
LEARNER = replace(
    SECOND,
    role=Role.LEARNER,
    etcd_id="8e9e05c52164694d",
    volume="a-etcd2-data-2",
    initial_cluster="etcd1=http://etcd1:2380,etcd2=http://etcd2:2380",
)
# Changes to the plain definition. The last member is the one that is pinned.
CASES = {
    "static": {},
    "formed": {},
    "v2": {"bootstrap": BootstrapMode.DISCOVERY_V2, "ticket": V2, "version": "3.5.36"},
    "public": {
        "bootstrap": BootstrapMode.DISCOVERY_PUBLIC,
        "ticket": DiscoveryConfig(url="https://discovery.test/t0"),
        "version": "3.5.36",
    },
    "v3": {"bootstrap": BootstrapMode.DISCOVERY_V3, "ticket": V3},
    "v3-tls": {"bootstrap": BootstrapMode.DISCOVERY_V3, "ticket": V3},
    "srv": {
        "bootstrap": BootstrapMode.DNS_SRV,
        "ticket": SRV,
        "members": (FIRST, replace(SECOND, address="10.213.0.12")),
    },
    "options": {"options": {"heartbeat_interval": 50, "quota_backend_bytes": 2**30}},
    "3.4": {"version": "3.4.45"},
    "limits": {"memory": "512m", "cpus": "0.5", "labels": {"team": "db"}},
    "any-address": {"bind_address": "0.0.0.0"},
    "one-address": {"bind_address": "127.0.0.7"},
    "network": {"network": "n", "members": (FIRST, replace(SECOND, aliases=("db",)))},
    "learner": {"members": (FIRST, LEARNER)},
    "proxy": {"members": (FIRST, replace(SECOND, role=Role.PROXY)), "size": 1},
    "restored": {"snapshot": "a/20260101T000000Z"},
    "store": {"serves": "v2", "members": (FIRST,), "size": 1, "version": "3.5.36"},
}
KINDS = (HostKind.PROCESS, HostKind.DOCKER)


def discovery_for(spec, case):
    tls = StoreAccess(user="u", password="p", ca="CA", cert="CERT", key="KEY")
    if spec.bootstrap in BY_REGISTRY:
        access = tls if case == "v3-tls" else StoreAccess()
        return RegistryDiscovery(access, lambda member: f"/files/{member.name}")
    is_srv = spec.bootstrap == BootstrapMode.DNS_SRV
    return SrvDiscovery() if is_srv else StaticDiscovery()


def identity(kind, case):
    plain = {"name": "a", "size": 2, "version": "3.6.17", "token": "a-token"}
    spec = ClusterSpec(
        host_kind=kind, **{**plain, "members": (FIRST, SECOND), **CASES[case]}
    )
    member = spec.members[-1]
    job = SimpleNamespace(
        spec=spec,
        member=member,
        instance=spec.instance(member),
        volume=spec.volume(member),
        images={"h": f"quay.io/coreos/etcd:v{spec.version}"},
        labels={},
        formed=case == "formed",
        driver=SimpleNamespace(
            data_dir=lambda volume: f"/data/{volume}",
            files_dir=lambda name: f"/files/{name}",
        ),
        backends=SimpleNamespace(discovery=discovery_for(spec, case)),
    )
    launched = build_launch(job)
    return {
        "flags": " ".join(launched.flags),
        "spec_hash": launched.labels["io.etcdpanel.spec"],
        "member_id": as_hex(spec.member_id(member)),
        "cluster_id": as_hex(spec.predicted_cluster_id()),
        "endpoints": f"{spec.endpoint(member)} {spec.peer_endpoint(member)}",
        "fingerprint": spec.fingerprint(),
    }


@pytest.mark.parametrize("case", CASES)
@pytest.mark.parametrize("kind", KINDS)
def test_member_identity_is_unchanged(kind, case):
    assert identity(kind, case) == json.loads(PINNED.read_text())[f"{kind} {case}"]


def test_every_bootstrap_mode_is_pinned():
    modes = {case.get("bootstrap", BootstrapMode.STATIC) for case in CASES.values()}
    assert modes == set(BootstrapMode)
