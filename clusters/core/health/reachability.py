"""Diagnosis of hosts and members that the panel cannot reach.

That the panel cannot reach a member does not show that the member is down: only the
panel may be cut off, or only the host's Docker engine or SSH server may have stopped.
"""

from collections.abc import Iterator, Mapping

from clusters.core.cluster_finding import Finding, build_warning
from clusters.core.health.facts import MemberHealthFacts, build_diagnosis
from clusters.core.observed import NO_ANSWER, HostFacts, MemberReport, ObservedCluster
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import Text, say, say_count

# The cause for a member that does not answer, on a host that does not either.
HOST_UNREACHABLE = "host_unreachable"
# The cause for a member that does not answer the panel but is connected to its peers.
PANEL_CUT_OFF = "panel_cut_off"
UNREACHABLE_CAUSES = frozenset({HOST_UNREACHABLE, PANEL_CUT_OFF})


def diagnose_unreachable_member(
    spec: ClusterSpec,
    member: MemberSpec,
    observed: ObservedCluster,
    report: MemberReport,
    *,
    has_peers: bool,
) -> MemberHealthFacts:
    """Return facts for a member that does not answer because of its host or network.

    `has_peers` means that all answering members report a connection to it.
    """
    host = observed.hosts[member.host].facts
    # A member that is starting accepts the panel's connection but does not answer yet.
    if has_peers and not (host.usable and report.error == NO_ANSWER):
        return build_diagnosis(
            cause=PANEL_CUT_OFF,
            why=say("The other members are connected to it, but the panel is not."),
            advice=say(
                "Check the network and firewalls between the panel and {endpoint}. The "
                "member needs no repair.",
                endpoint=spec.endpoint(member),
            ),
        )
    if host.usable:
        return {}
    if host.lacks_disk:
        return build_diagnosis(
            cause=HOST_UNREACHABLE, why=host.reason, advice=host.cure
        )
    return build_diagnosis(
        cause=HOST_UNREACHABLE,
        why=say(
            "Neither the member nor its host {host} is reachable. {reason}",
            host=member.host,
            reason=host.reason,
        ),
        advice=host.cure,
    )


def find_host_warnings(
    spec: ClusterSpec, observed: ObservedCluster, reports: Mapping[str, MemberReport]
) -> Iterator[Finding]:
    """Yield a warning for each unusable host whose members still answer."""
    for name, host in observed.hosts.items():
        answering = [
            m.name
            for m in spec.on(name)
            if m.name in reports and reports[m.name].reachable
        ]
        if host.facts.usable or not answering:
            continue
        what = say_count(
            len(answering),
            "{names} is running, but the panel cannot manage its host {host}. {reason}",
            "{names} are running, but the panel cannot manage their host {host}. "
            "{reason}",
            names=", ".join(answering),
            host=name,
            reason=host.facts.reason,
        )
        yield build_warning(
            code="host_unusable",
            label=say("host unusable"),
            what=what,
            do=_unusable_host_advice(spec, name, host.facts),
        )


def _unusable_host_advice(spec: ClusterSpec, name: str, host: HostFacts) -> Text:
    if spec.capabilities.containers:
        urgency = say(
            "If Docker is stopped on {host}, start it now: without it, a member "
            "freezes once it has logged about 120 kB, which can take only minutes.",
            host=name,
        )
    else:
        urgency = say("Until then, the panel cannot restart or change members there.")
    if not host.cure:
        return urgency
    return say("{first} {then}", first=host.cure, then=urgency)
