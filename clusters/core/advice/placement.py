"""Judge whether spreading a cluster would let it survive the loss of a host or zone."""

from collections import Counter

from clusters.core.cluster_finding import Finding, RemedyKind, Severity, panel_remedy
from clusters.core.etcd.topology import failures_survived
from clusters.core.hosts.failure_domains import DomainKind, find_crowded_domain
from clusters.core.members.move_validation import move_problems
from clusters.core.members.moves import MoveRequest, build_move
from clusters.core.text import say

SHARED_HOST = "shared_host"


def judge_placement(request: MoveRequest) -> Finding | None:
    """Return the finding only if the panel accepts the spread, and that ends it."""
    spec, hosts = request.spec, request.candidates
    zones = {name: host.zone for name, host in hosts.items()}
    if (loss := find_crowded_domain(spec, zones)) is None:
        return None
    problems = move_problems(request)
    if not all(problem.can_accept for problem in problems):
        return None
    result = build_move(request).result(spec)
    remaining = find_crowded_domain(result, zones)
    # Several hosts can be engines on one machine.
    most = max(Counter(hosts[one.host].machine for one in result.voters).values())
    if most > failures_survived(spec.size) or (
        remaining and remaining.kind == loss.kind
    ):
        return None
    text = say("Spread the members over the usable hosts. They move one at a time.")
    flags = dict.fromkeys(f"--accept {problem.code}" for problem in problems)
    return Finding(
        code=SHARED_HOST,
        severity=Severity.INFO,
        text=say("The quorum depends on the host {host}", host=loss.name)
        if loss.kind == DomainKind.HOST
        else say("The quorum depends on the zone {zone}", zone=loss.name),
        evidence=(loss.text, *(problem.text for problem in problems)),
        remedies=(panel_remedy(spec.name, text, RemedyKind.SPREAD_CLUSTER, *flags),),
        subject=(loss.name,),
    )
