"""The statement in a plan about who can connect to the new cluster."""

from collections.abc import Mapping

from clusters.core.network.urls import is_loopback
from clusters.core.request import HostCandidate
from clusters.core.spec import ClusterSpec
from clusters.core.text import NOTHING, Text, say


def describe_reachability(
    spec: ClusterSpec, candidates: Mapping[str, HostCandidate]
) -> Text:
    """Say who can reach a cluster on other machines; nothing for a local one."""
    if spec.is_published and spec.has_certificates:
        return say(
            "Clients with a certificate can connect from every machine that reaches "
            "{addresses}.",
            addresses=", ".join(dict.fromkeys(map(spec.address_of, spec.members))),
        )
    if spec.is_published:
        return say(
            "Every machine that reaches {addresses} can connect to the members.",
            addresses=", ".join(dict.fromkeys(map(spec.address_of, spec.members))),
        )
    hosts = [candidates[name] for name in spec.hosts]
    if not (is_loopback(spec.bind_address) and all(host.uses_ssh for host in hosts)):
        return NOTHING
    return say(
        "The ports are on {address} of {hosts}: only programs on that machine can "
        "connect, and the panel through SSH. For other clients, set the bind address "
        "to {other}.",
        address=spec.bind_address,
        hosts=", ".join(spec.hosts),
        other=hosts[0].address or say("an address of that machine"),
    )


def describe_tls(spec: ClusterSpec, *, has_supplied_ca: bool) -> Text:
    """Say how the cluster's traffic is protected; nothing for a discovery store."""
    if has_supplied_ca:
        return say(
            "Mutual TLS. Your CA signs the server and client certificates, and every "
            "client certificate that it has signed is accepted. The panel creates the "
            "peer CA."
        )
    if spec.has_certificates:
        return say(
            "Mutual TLS. The panel creates a client CA and a peer CA, and renews the "
            "members' certificates. Each client needs a certificate."
        )
    if spec.serves:
        return NOTHING
    return say(
        "No TLS: traffic is not encrypted, and clients need no certificate. You can "
        "turn on TLS now or later."
    )
