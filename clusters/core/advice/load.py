"""Judge the leases and watchers that clients hold."""

from collections.abc import Iterator
from dataclasses import dataclass, field

from clusters.core.advice.space_facts import LeaseEvidence
from clusters.core.advice.space_remedies import AFTER_DELETES
from clusters.core.cluster_finding import Finding, Remedy, RemedyKind, Severity
from clusters.core.quantities import describe_duration, format_rate
from clusters.core.text import NOTHING, join_sentences, say, say_count

MANY_LEASES, LEASES_GROWING = "many_leases", "leases_growing"
MANY_WATCHERS, SLOW_WATCHERS = "many_watchers", "slow_watchers"

_MANY_WATCHERS, _MANY_SLOW_WATCHERS = 300, 5
_MANY_LEASES, _MANY_LONG_LEASES, _LONG_LEASE = 1000, 100, 7 * 86_400
# A shorter lease without keys is more likely an idle session, and soon expires if not.
_MIN_LEAKED_TTL = 300
# Each kube-apiserver watches every resource, and grants leases for events.
_KUBERNETES_FACTOR = 10
_REVOKE = say(
    "The client that grants the leases must revoke them or use a short TTL. "
    "Revoking a lease deletes its keys."
)
_CANCEL = say(
    "If your clients do not need that many, find the one that never cancels its "
    "watches: the number drops when it restarts."
)
_READ_FASTER = say("Slow clients must read their events faster, or watch fewer keys.")


@dataclass(frozen=True, kw_only=True, slots=True)
class LeaseSample:
    """Of `size` leases, the `unused` hold no key, and most of them have `unused_ttl`.

    `example` is the ID of one that holds a key.
    """

    size: int = 0
    unused: int = 0
    unused_ttl: int = 0
    example: str = ""

    @property
    def is_mostly_unused(self) -> bool:
        return self.unused > self.size / 2 and self.unused_ttl >= _MIN_LEAKED_TTL


@dataclass(frozen=True, kw_only=True, slots=True)
class LoadFacts:
    """A cluster's counts; None is unknown. `stored` is from an analysis.

    While the leases grow steadily, they have gained `lease_gain`, at `lease_rate` per
    second. `watcher_limit` is the threshold of an alert. The watchers are those of
    `scraped_members` members.
    """

    leases: int | None = None
    lease_gain: int = 0
    lease_rate: float = 0
    stored: LeaseEvidence = field(default_factory=LeaseEvidence)
    sample: LeaseSample = field(default_factory=LeaseSample)
    watchers: int | None = None
    slow_watchers: int | None = None
    watcher_limit: float | None = None
    is_kubernetes: bool = False
    scraped_members: int | None = None


def judge_load(facts: LoadFacts) -> dict[str, Finding]:
    """Return the findings by code, except that LEASES_GROWING is under MANY_LEASES."""
    factor = _KUBERNETES_FACTOR if facts.is_kubernetes else 1
    leases = _judge_leases(facts, _MANY_LEASES * factor)
    watchers = _judge_watchers(facts, facts.watcher_limit or _MANY_WATCHERS * factor)
    return ({MANY_LEASES: leases} if leases else {}) | {w.code: w for w in watchers}


def _judge_leases(facts: LoadFacts, limit: int) -> Finding | None:
    """Find very many leases, or long ones that are many or hold many keys."""
    count = facts.leases or 0
    longest = facts.stored.longest_seconds if facts.stored.describes(count) else 0
    are_long = longest >= _LONG_LEASE
    if count < limit and not (
        are_long and max(count, facts.stored.keys) >= _MANY_LONG_LEASES
    ):
        return None
    leases = say_count(count, "{count} lease", "{count} leases", count=f"{count:,}")
    advice = join_sentences(_REVOKE, AFTER_DELETES)
    remedies = (Remedy(text=advice, kind=RemedyKind.LIST_LEASES),)
    if min(facts.lease_gain, count) >= limit:
        text = say(
            "A client may be leaking leases: the cluster has {leases}, and steadily "
            "gains {rate} a minute.",
            leases=leases,
            rate=format_rate(60 * facts.lease_rate),
        )
        label = say("leases growing")
        return Finding(code=LEASES_GROWING, label=label, text=text, remedies=remedies)
    text = say("The cluster has {leases}.", leases=leases)
    if longest:
        text = say(
            "The cluster has {leases}, with a TTL of up to {duration}.",
            leases=leases,
            duration=describe_duration(longest),
        )
    severity, cause = Severity.INFO, NOTHING
    if facts.sample.is_mostly_unused:
        severity = Severity.WARNING
        cause = say(
            "A client may be leaking leases: {count} of {size} sampled ones hold no "
            "key.",
            count=facts.sample.unused,
            size=facts.sample.size,
        )
    elif facts.sample.size:
        cause = say("Unless your clients need that many, one is leaking leases.")
    return Finding(
        code=MANY_LEASES, severity=severity, text=text, cause=cause, remedies=remedies
    )


def _judge_watchers(facts: LoadFacts, limit: float) -> Iterator[Finding]:
    if (count := facts.watchers or 0) >= limit:
        yield Finding(
            code=MANY_WATCHERS,
            severity=Severity.INFO,
            text=say("The cluster has {count} watchers.", count=f"{count:,}"),
            remedies=(Remedy(text=_CANCEL, kind=RemedyKind.CLIENT),),
        )
    if (count := facts.slow_watchers or 0) >= _MANY_SLOW_WATCHERS:
        yield Finding(
            code=SLOW_WATCHERS,
            text=say("{count} watchers are behind.", count=f"{count:,}"),
            remedies=(Remedy(text=_READ_FASTER, kind=RemedyKind.CLIENT),),
        )
