"""Judge latencies and elections from etcd's counters, by the alert rules' thresholds.

The counters cover a member's whole uptime, in which a disk that has just become slow
is invisible. So a short sample is judged too.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from clusters.core.alerts.rules import COMMIT_SHARE, RULES, RuleName
from clusters.core.cluster_finding import Finding, Remedy, Severity
from clusters.core.metrics.histograms import Histogram, count_above, quantile, subtract
from clusters.core.metrics.parsing import Calls, Reading
from clusters.core.metrics.series import Series
from clusters.core.quantities import describe_duration
from clusters.core.text import NOTHING, Text, join_sentences, say

SLOW_DISK, SLOW_LINK, ELECTIONS = (
    RuleName.SLOW_DISK,
    RuleName.SLOW_PEER_LINK,
    RuleName.FREQUENT_ELECTIONS,
)
# One pause of the machine delays one call, and its p99 if there are few.
_MIN_SLOW_CALLS = 3
# etcd records two smoothed round trips every 30 s, so one pause can affect four.
_MIN_SLOW_ROUND_TRIPS = 5
_P99, _ELECTION_WINDOW, _STALL_SECONDS = 0.99, 15 * 60, 10
_DISK_CALLS = {
    Series.FSYNC: (say("WAL fsync"), 1.0),
    Series.COMMIT: (say("Backend commit"), COMMIT_SHARE),
}
DISK_ADVICE = say(
    "Find what else uses the disk, or move the members to a faster one. etcd waits for "
    "the disk on every write, so requests time out and the leader changes."
)
LINK_ADVICE = say(
    "Check the network between the two members, and the CPU load of their machines."
)
ELECTION_ADVICE = say(
    "Look for members that restart, a saturated CPU and packet loss. If the "
    "network is slow by design, raise heartbeat_interval and election_timeout."
)
_UNTIL_RESTART = say(
    "The counters keep past events until the member restarts, so this may be over."
)


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberSample:
    """Two readings of one process, `seconds` apart, and its `uptime` if known.

    `late_heartbeats` are those that it sent too late as the leader. If it `is_stalled`,
    it had something to write, but finished no fsync. `open_files` has the number and
    its limit. `slow_requests` and `calls`, by gRPC method and status, are those of the
    sample and those of the uptime.
    """

    name: str
    first: Reading
    last: Reading
    seconds: float
    uptime: float | None = None
    late_heartbeats: int = 0
    is_stalled: bool = False
    open_files: tuple[int, int] = (0, 0)
    slow_requests: tuple[int, int] = (0, 0)
    calls: tuple[Calls, Calls] = (Counter(), Counter())


@dataclass(frozen=True, kw_only=True, slots=True)
class PerformanceFacts:
    """`names` has every listed member by ID, also those without a sample."""

    samples: Sequence[MemberSample] = ()
    names: Mapping[int, str] = field(default_factory=dict)


class _Latency(NamedTuple):
    """The calls of one kind and period, whose p99 exceeds the limit."""

    evidence: Text
    is_sample: bool
    is_proven: bool


def judge_performance(facts: PerformanceFacts) -> list[Finding]:
    """Return the findings, causes before their effects."""
    found = [*_disks(facts), *_links(facts)]
    causes = [one for one in found if one.severity != Severity.INFO]
    return [*found, *_elections(facts, causes)]


def needs_longer_sample(facts: PerformanceFacts) -> bool:
    """Return whether it has elections, or too few slow disk calls for a warning."""
    found = (list(_disk_latencies(sample)) for sample in facts.samples)
    return any(map(_count_sampled_elections, facts.samples)) or any(
        any(one.is_sample for one in own) and not any(one.is_proven for one in own)
        for own in found
    )


def _disks(facts: PerformanceFacts) -> Iterator[Finding]:
    for sample in facts.samples:
        if found := list(_disk_latencies(sample)):
            texts = (
                say("The disk of {name} is slow.", name=sample.name),
                say("The disk of {name} has had a slow call.", name=sample.name),
            )
            yield _latency_finding(SLOW_DISK, texts, found, DISK_ADVICE)


def _disk_latencies(sample: MemberSample) -> Iterator[_Latency]:
    if sample.is_stalled and sample.seconds >= _STALL_SECONDS:
        period = _describe_period(sample, is_sample=True)
        text = say("No WAL fsync has finished {period}, despite writes.", period=period)
        yield _Latency(text, is_sample=True, is_proven=True)
    for series, (call, share) in _DISK_CALLS.items():
        pair = (sample.first.disk.get(series), sample.last.disk.get(series))
        limit = RULES[SLOW_DISK].limit * share
        yield from _latencies(sample, call, pair, limit, _MIN_SLOW_CALLS)


def _links(facts: PerformanceFacts) -> Iterator[Finding]:
    """Yield one finding for all links, because one machine can slow down several."""
    links: dict[tuple[str, str], list[_Latency]] = {}
    for sample in facts.samples:
        # For a peer that is down, etcd keeps observing the last round trip.
        for peer in sorted(facts.names.keys() - sample.last.inactive_peers):
            name = facts.names[peer]
            call = say("Round trip from {one} to {other}", one=sample.name, other=name)
            pair = (None, sample.last.round_trips.get(peer))
            limits = (RULES[SLOW_LINK].limit, _MIN_SLOW_ROUND_TRIPS)
            if found := list(_latencies(sample, call, pair, *limits)):
                links[sample.name, name] = found
    proven = {link: own for link, own in links.items() if own[0].is_proven}
    if not (links := proven or links):
        return
    pairs = sorted({tuple(sorted(link)) for link in links})
    names = ", ".join(" – ".join(pair) for pair in pairs)
    texts = (
        say("The connection between members is slow: {links}.", links=names),
        say("A round trip between members was slow: {links}.", links=names),
    )
    advice = LINK_ADVICE
    if len(pairs) > 1 and (common := set(pairs[0]).intersection(*pairs)):
        advice = say(
            "Every slow connection leads to {name}. Check its network and CPU load.",
            name=min(common),
        )
    found = [one for own in links.values() for one in own]
    yield _latency_finding(SLOW_LINK, texts, found, advice)


def _latencies(
    sample: MemberSample,
    call: Text,
    pair: tuple[Histogram | None, Histogram | None],
    limit_ms: float,
    min_slow_calls: int,
) -> Iterator[_Latency]:
    """Yield the sample's calls, and those of the uptime, if they exceed the limit."""
    first, last = pair
    gain = first and last and subtract(last.counts, first.counts)
    sampled = Histogram(last.bounds, gain) if last and gain else None
    for histogram in filter(None, (sampled, last)):
        p99_ms = 1000 * (quantile(_P99, histogram) or 0)
        if p99_ms <= limit_ms:
            continue
        # Only the buckets' bounds are measured; the limit lies between two of them.
        limit, total = limit_ms / 1000, histogram.counts[-1]
        slow = round(count_above(limit, histogram))
        index = bisect_left(histogram.bounds, limit)
        index -= histogram.counts[index] == total
        evidence = say(
            "{call}, {period}: {slow} of {total} took over {bound} ms. The p99 is "
            "about {value} ms, and the limit {limit} ms.",
            call=call,
            period=_describe_period(sample, is_sample=histogram is sampled),
            slow=f"{total - histogram.counts[index]:,}",
            total=f"{total:,}",
            bound=int(1000 * histogram.bounds[index]),
            limit=f"{limit_ms:g}",
            value=f"{p99_ms:,.0f}",
        )
        yield _Latency(evidence, histogram is sampled, slow >= min_slow_calls)


def _describe_period(sample: MemberSample, *, is_sample: bool) -> Text:
    if is_sample:
        return say("in a sample of {seconds} s", seconds=f"{sample.seconds:.0f}")
    if sample.uptime is None:
        return say("in the whole uptime")
    return say("in the whole uptime of {time}", time=describe_duration(sample.uptime))


def _latency_finding(
    code: RuleName, texts: tuple[Text, Text], found: Sequence[_Latency], advice: Text
) -> Finding:
    """`texts` are for a warning, and for calls that may be slow by chance."""
    is_proven = any(one.is_proven for one in found)
    cause = NOTHING if any(one.is_sample for one in found) else _UNTIL_RESTART
    if not is_proven:
        cause = say("These are too few calls to rule out chance.")
        advice = say("Check again under load.")
    return Finding(
        code=code.value,
        severity=Severity.WARNING if is_proven else Severity.INFO,
        text=texts[0] if is_proven else texts[1],
        cause=cause,
        evidence=tuple(one.evidence for one in found),
        remedies=(Remedy(text=advice),),
    )


def _elections(facts: PerformanceFacts, causes: Sequence[Finding]) -> Iterator[Finding]:
    """A rolling restart explains one change of the leader for each member."""

    def rate(sample: MemberSample) -> float:
        windows = max((sample.uptime or 0) / _ELECTION_WINDOW, 1)
        return (_count_elections(sample.last) - len(facts.names)) / windows

    timed = [sample for sample in facts.samples if sample.uptime is not None]
    if not (worst := max(timed, key=rate, default=None)):
        return
    sampled = max(timed, key=_count_sampled_elections)
    counts = [(worst, _count_elections(worst.last), False)] if rate(worst) > 0 else []
    if number := _count_sampled_elections(sampled):
        counts.append((sampled, number, True))
    if not counts:
        return
    is_frequent = max(rate(worst), number - len(facts.names)) >= RULES[ELECTIONS].limit
    text = say("The leader has changed, but not often.")
    remedies = [say("Unless clients had errors at those times, nothing is needed.")]
    if is_frequent or number:
        text = say("The leader changed during the check.")
        text = say("The leader changes often.") if is_frequent else text
        remedies = [*_explain_elections(facts, causes), ELECTION_ADVICE]
    yield Finding(
        code=ELECTIONS.value,
        severity=Severity.WARNING if is_frequent else Severity.INFO,
        text=text,
        cause=_UNTIL_RESTART if is_frequent and not number else NOTHING,
        evidence=tuple(
            say(
                "Leader changes seen by {name}, {period}: {count}.",
                name=sample.name,
                period=_describe_period(sample, is_sample=is_sample),
                count=count,
            )
            for sample, count, is_sample in counts
        ),
        remedies=tuple(Remedy(text=one) for one in remedies),
    )


def _count_elections(reading: Reading) -> int:
    return int(reading.counters.get(Series.LEADER_CHANGES, 0))


def _count_sampled_elections(sample: MemberSample) -> int:
    return _count_elections(sample.last) - _count_elections(sample.first)


def _explain_elections(
    facts: PerformanceFacts, causes: Sequence[Finding]
) -> Iterator[Text]:
    """Yield the causes for which there is evidence, the likeliest first."""
    for cause in causes:
        yield join_sentences(cause.text, say("This can cause elections."))
    longest = max(sample.uptime or 0 for sample in facts.samples)
    for sample in facts.samples:
        if (up := sample.uptime) is not None and up < min(
            longest / 2, _ELECTION_WINDOW
        ):
            yield say(
                "{name} started only {time} ago. If it keeps restarting, its log says "
                "why.",
                name=sample.name,
                time=describe_duration(up),
            )
    if late := [sample.name for sample in facts.samples if sample.late_heartbeats]:
        yield say(
            "These members sent heartbeats late as leaders, so their machines were "
            "paused or overloaded: {names}.",
            names=", ".join(late),
        )
