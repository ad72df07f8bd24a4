"""Turn each scrape of a member into a sample and its latest values."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields, replace
from typing import Any, NamedTuple, Self

from clusters.core.metrics.counters import Counters, Increase, histograms_of
from clusters.core.metrics.histograms import Histogram, quantile
from clusters.core.metrics.leases import LeaseCount, LeaseGrowth
from clusters.core.metrics.parsing import Reading
from clusters.core.metrics.problems import ScrapeProblem
from clusters.core.metrics.recent import LeaderChanges, MemberMetrics
from clusters.core.metrics.schedule import Schedule
from clusters.core.metrics.series import RATES, Sample, Series

_P99 = 0.99
_KEY_RATE_SCRAPES = 3
# etcd observes a peer's round trip only every 30 s, so a scrape may find no new one.
_ROUND_TRIP_SECONDS = 45
# Limits the backoff: a member that fails its probes may serve metrics at any time.
_MAX_FAILURES_WHILE_DOWN = 3

# The time of a scrape, and the new observations that it found in each histogram
_Observed = tuple[float, Mapping[str, Sequence[int]]]


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberState:
    """What the next scrape of a member needs from the earlier ones.

    `sampled_at` is None if the last scrape gave no sample, and `is_unbroken` is false
    if it read no counters. `failures` counts the failed requests in a row.
    `key_counts` has the time and the keys of the last scrapes of the same process.
    """

    counters: Counters | None = None
    is_unbroken: bool = False
    sampled_at: float | None = None
    observed: Sequence[_Observed] = ()
    leader_changes: Sequence[LeaderChanges] = ()
    key_counts: Sequence[tuple[float, float]] = ()
    leases: LeaseCount | None = None
    lease_growth: LeaseGrowth | None = None
    failures: int = 0
    failed_at: float = 0.0

    def is_backing_off(self, now: float, schedule: Schedule) -> bool:
        return 0 <= now - self.failed_at < schedule.backoff(self.failures)

    def needs_lease_listing(self, outcome: Reading | ScrapeProblem) -> bool:
        if isinstance(outcome, ScrapeProblem) or outcome.net_leases is None:
            return False
        return self.leases_before(outcome).needs_listing(outcome.net_leases)

    def leases_before(self, reading: Reading) -> LeaseCount:
        """Return the last count, unless it is that of another process."""
        last, process = self.counters, (reading.member_id, reading.started_at)
        is_same = last and (last.member_id, last.started_at) == process
        return self.leases if self.leases and is_same else LeaseCount()

    def as_json(self) -> dict[str, Any]:
        return {field.name: getattr(self, field.name) for field in fields(self)}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        counters, changes = stored.get("counters"), stored.get("leader_changes", ())
        leases, growth = stored.get("leases"), stored.get("lease_growth")
        typed = {
            "leases": LeaseCount(*leases) if leases else None,
            "lease_growth": LeaseGrowth(*growth) if growth else None,
            "counters": Counters(*counters) if counters else None,
            "leader_changes": [LeaderChanges(*one) for one in changes],
        }
        return cls(**{**stored, **typed})


class Attempt(NamedTuple):
    """One member's part of a scrape, at the Unix timestamp `at`.

    `sizes` are from the last health check, and stand in for those that the page lacks.
    """

    at: float
    outcome: Reading | ScrapeProblem
    sizes: Mapping[Series, float]
    was_dialed: bool = True
    listed_leases: int | None = None


class Update(NamedTuple):
    """The result of an attempt. Without `recent`, the previous values stay."""

    state: MemberState
    sample: Sample | None
    recent: MemberMetrics | None


def track(
    state: MemberState, attempt: Attempt, peers: Mapping[int, str], schedule: Schedule
) -> Update:
    """Advance a member's state. `peers` has the names of all members by ID."""
    at, reading = attempt.at, attempt.outcome
    if isinstance(reading, ScrapeProblem):
        return _without_reading(state, attempt, schedule)
    counters, earlier = Counters.from_reading(at, reading, peers), state.counters
    if earlier and earlier.member_id != reading.member_id:
        state = MemberState(sampled_at=state.sampled_at)
    began = earlier.at if earlier and _is_recent(earlier.at, at, schedule) else at
    increase = counters.since(earlier) if earlier and began < at else None
    since = _covered_since(state, at, schedule) if state.is_unbroken else at
    keys = reading.gauges.get(Series.KEYS)
    state = _with_leases(state, reading, attempt)
    state = _advance(state, counters, began, increase, keys, schedule)
    gauges = {**attempt.sizes, **reading.gauges}
    if state.leases and state.leases.total is not None:
        gauges[Series.LEASES] = state.leases.total
    growth = state.lease_growth
    latencies = _Latencies(state.observed, reading, peers)
    values = dict(gauges)
    if increase is not None:
        values |= {**increase.counters, **latencies.p99_after(began)[0]}
        for series in RATES & values.keys():
            values[series] /= at - began
    p99, slowest_peer = latencies.p99_after(at - schedule.latency_window)
    recent = replace(
        _gauges_only(at, gauges, state),
        fsync_p99=p99.get(Series.FSYNC),
        commit_p99=p99.get(Series.COMMIT),
        peer_round_trip_p99=p99.get(Series.PEER_ROUND_TRIP),
        slowest_peer=slowest_peer,
        request_p99=p99.get(Series.REQUEST_LATENCY),
        requests_per_second=values.get(Series.REQUESTS),
        reads_per_second=values.get(Series.READS),
        new_keys_per_second=_slope(state.key_counts),
        lease_gain=growth.gain if growth and growth.steady_rate else 0,
        new_leases_per_second=growth.steady_rate if growth else None,
    )
    return Update(state, Sample(at, since, at - began, values), recent)


def _with_leases(state: MemberState, reading: Reading, attempt: Attempt) -> MemberState:
    leases, growth = None, None
    if (net := reading.net_leases) is not None:
        leases = state.leases_before(reading).advance(net, attempt.listed_leases)
    if leases and leases.total is not None:
        advance = (
            state.lease_growth.advance if state.lease_growth else LeaseGrowth.start
        )
        growth = advance(attempt.at, leases.total)
    return replace(state, leases=leases, lease_growth=growth)


def _slope(counts: Sequence[tuple[float, float]]) -> float | None:
    if not counts[1:]:
        return None
    (began, first), (ended, last) = counts[0], counts[-1]
    return (last - first) / (ended - began)


def _is_recent(moment: float, now: float, schedule: Schedule) -> bool:
    return 0 < now - moment <= schedule.max_age


def _covered_since(state: MemberState, at: float, schedule: Schedule) -> float:
    last = state.sampled_at
    return last if last is not None and _is_recent(last, at, schedule) else at


def _advance(
    state: MemberState,
    counters: Counters,
    began: float,
    increase: Increase | None,
    keys: float | None,
    schedule: Schedule,
) -> MemberState:
    """Add the increase to the time windows, and drop what has left them."""
    at, kept = counters.at, max(schedule.latency_window, _ROUND_TRIP_SECONDS)
    observed = [one for one in state.observed if 0 < at - one[0] < kept]
    changes = [
        one
        for one in state.leader_changes
        if 0 < at - one.until < schedule.election_window
    ]
    if increase and increase.buckets:
        observed.append((at, increase.buckets))
    if increase and (number := int(increase.counters.get(Series.LEADER_CHANGES, 0))):
        changes.append(LeaderChanges(began, at, number))
    counts = state.key_counts[1 - _KEY_RATE_SCRAPES :] if increase else ()
    return MemberState(
        counters=counters,
        is_unbroken=True,
        sampled_at=at,
        observed=observed,
        leader_changes=changes,
        key_counts=() if keys is None else [*counts, (at, keys)],
        leases=state.leases,
        lease_growth=state.lease_growth,
    )


def _without_reading(
    state: MemberState, attempt: Attempt, schedule: Schedule
) -> Update:
    at, sizes = attempt.at, attempt.sizes
    sample = Sample(at, _covered_since(state, at, schedule), 0, sizes)
    state = replace(state, is_unbroken=False, sampled_at=at if sizes else None)
    if attempt.was_dialed:
        failures = state.failures + 1
        if attempt.outcome == ScrapeProblem.MEMBER_DOWN:
            failures = min(failures, _MAX_FAILURES_WHILE_DOWN)
        state = replace(state, failures=failures, failed_at=at)
    if not sizes:
        return Update(state, None, None)
    # One failed request must not end an alert that rests on the latencies.
    if state.counters and _is_recent(
        state.counters.at, at + schedule.interval, schedule
    ):
        return Update(state, sample, None)
    return Update(state, sample, _gauges_only(at, sizes, state))


def _gauges_only(
    at: float, gauges: Mapping[Series, float], state: MemberState
) -> MemberMetrics:
    whole = {series: int(value) for series, value in gauges.items()}
    return MemberMetrics(
        sampled_at=at,
        size=whole.get(Series.SIZE),
        in_use=whole.get(Series.IN_USE),
        quota=whole.get(Series.QUOTA),
        memory=whole.get(Series.MEMORY),
        keys=whole.get(Series.KEYS),
        leases=whole.get(Series.LEASES),
        watchers=whole.get(Series.WATCHERS),
        slow_watchers=whole.get(Series.SLOW_WATCHERS),
        leader_changes=tuple(state.leader_changes),
    )


class _Latencies:
    """The quantiles of a member's recent observations."""

    def __init__(
        self, observed: Sequence[_Observed], reading: Reading, peers: Mapping[int, str]
    ) -> None:
        self._observed = observed
        self._histograms = histograms_of(reading, peers)
        # For a peer that is down, etcd keeps observing the last round trip.
        self._peers = {
            str(peer): name
            for peer, name in peers.items()
            if peer not in reading.inactive_peers
        }

    def p99_after(self, moment: float) -> tuple[dict[Series, float], str]:
        """Return the p99 of the scrapes after `moment`, and the slowest peer's name."""
        found = {
            series: p99
            for series in (Series.FSYNC, Series.COMMIT, Series.REQUEST_LATENCY)
            if (p99 := self._p99(series.value, moment)) is not None
        }
        round_trips = [
            (p99, name)
            for key, name in self._peers.items()
            if (p99 := self._p99(key, moment, or_latest=True)) is not None
        ]
        if not round_trips:
            return found, ""
        found[Series.PEER_ROUND_TRIP], slowest = max(round_trips)
        return found, slowest

    def _p99(self, key: str, moment: float, *, or_latest: bool = False) -> float | None:
        if key not in self._histograms:
            return None
        bounds = self._histograms[key].bounds
        own = [
            (at, buckets[key])
            for at, buckets in self._observed
            if len(buckets.get(key, ())) == len(bounds)
        ]
        gains = [gain for at, gain in own if at > moment]
        if or_latest and not gains:
            gains = [g for at, g in own[-1:] if at > moment - _ROUND_TRIP_SECONDS]
        if not gains:
            return None
        return quantile(
            _P99, Histogram(bounds, list(map(sum, zip(*gains, strict=True))))
        )
