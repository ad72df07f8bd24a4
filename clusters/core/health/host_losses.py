"""The note in a healthy cluster's summary about losing one host or zone."""

from collections.abc import Mapping

from clusters.core.hosts.failure_domains import DomainKind, domain_losses
from clusters.core.spec import ClusterSpec
from clusters.core.text import NOTHING, Text, say


def describe_host_losses(spec: ClusterSpec, zones: Mapping[str, str]) -> Text:
    """Name the host or zone that the quorum depends on, or say that none does."""
    losses = domain_losses(spec, zones)
    if not losses or losses[0].voters == 1:
        return NOTHING
    fatal = [loss for loss in losses if not loss.keeps_quorum]
    if not fatal:
        hosts = {member.host for member in spec.voters}
        if all(zones.get(host) for host in hosts):
            return say("The cluster keeps its quorum if any one host or zone fails.")
        return say("The cluster keeps its quorum if any one host fails.")
    worst = max(
        fatal, key=lambda loss: (loss.kind == DomainKind.HOST, len(loss.members))
    )
    if worst.kind == DomainKind.ZONE or len(worst.members) == 1:
        return worst.text
    return say(
        "{count} of {size} members run on the host {host}. If that host fails, the "
        "cluster loses its quorum.",
        count=len(worst.members),
        size=worst.voters,
        host=worst.name,
    )
