"""Snapshot retention: which snapshots are deleted."""

from functools import partial

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.backups import retention
from clusters.core.backups.manifest import SnapshotReason
from clusters.core.backups.retention import RetentionRule, predict_expiry

pytestmark = [pytest.mark.guarantee, pytest.mark.quick]

HOUR, DAY = 3600, 86_400
NOW = 1_766_000_000
NOTHING = RetentionRule(hourly=0, daily=0, weekly=0)
Taken = partial(retention.RetentionEntry, reason=SnapshotReason.SCHEDULED)
dropped = partial(retention.select_expired, now=NOW)
surplus = partial(retention.select_over_cap, now=NOW)


def snapshots_every(hours, count, now=NOW):
    return [
        Taken(key=f"{n:05}", at=now - n * hours * HOUR, size=10) for n in range(count)
    ]


TIMES = st.integers(0, 400 * DAY).map(lambda ago: NOW - ago)
SETS = st.lists(st.tuples(TIMES, st.booleans()), max_size=60).map(
    lambda rows: [
        Taken(key=str(n), at=at, pinned=pinned, size=n + 1)
        for n, (at, pinned) in enumerate(rows)
    ]
)
RULES = st.builds(
    RetentionRule,
    hourly=st.integers(0, 30),
    daily=st.integers(0, 10),
    weekly=st.integers(0, 6),
)


def remaining(taken, expired):
    gone = set(expired)
    return [one for one in taken if one not in gone]


def thin_out(kinds, step):
    """Apply retention after each snapshot. `w` follows a write, and `s` does not."""
    kept = []
    for n, kind in enumerate(kinds):
        kept.append(
            Taken(key=f"{kind}{n}", at=NOW + n * step, after_writes=kind == "w")
        )
        for _ in range(2):
            kept = remaining(kept, dropped(kept, NOTHING, now=kept[-1].at))
    return [one.key for one in kept]


def test_the_snapshot_before_a_write_stays_for_a_day_after_it():
    assert "s0" in thin_out("sw" + "s" * 23, DAY / 24)
    assert thin_out("sw" + "s" * 24, DAY / 24) == ["s25"]


def test_the_snapshot_between_two_writes_stays():
    assert thin_out("swws", 60) == ["s0", "w1", "w2", "s3"]


def test_many_writes_keep_the_snapshot_before_the_first_and_the_latest():
    latest = [f"w{n}" for n in range(95, 101)]
    assert thin_out("s" + "w" * 100, 60) == ["s0", "w1", *latest]


@pytest.mark.parametrize("pattern", ["w", "sw", "sww", "s" + "w" * 20])
def test_frequent_writes_keep_few_snapshots(pattern):
    assert len(thin_out((pattern * 400)[:400], 600)) <= 20


def test_hourly_snapshots_thin_out_to_hourly_daily_weekly():
    taken = snapshots_every(1, 365 * 24)
    stay = remaining(taken, dropped(taken, RetentionRule()))
    assert len(stay) <= 24 + 7 + 4
    assert {one.at for one in taken[:24]} <= {one.at for one in stay}
    assert min(one.at for one in stay) < NOW - 14 * DAY


def test_a_damaged_snapshot_represents_only_a_day_without_another():
    noon = NOW // DAY * DAY - DAY // 2
    taken = [
        Taken(key="newest", at=NOW),
        Taken(key="damaged", at=noon, is_damaged=True),
        Taken(key="intact", at=noon - HOUR),
        Taken(key="alone", at=noon - DAY, is_damaged=True),
    ]
    expired = dropped(taken, RetentionRule(hourly=0, daily=3, weekly=0))
    assert [one.key for one in expired] == ["damaged"]


def test_pruning_every_hour_keeps_the_same_coverage():
    """Pruning never deletes a snapshot that a later run would keep."""
    kept = []
    for hour in range(60 * 24):
        kept.append(Taken(key=str(hour), at=NOW + hour * HOUR))
        kept = remaining(kept, dropped(kept, RetentionRule()))
    days = {one.at // DAY for one in kept}
    assert len(days) >= 7 + 2
    assert max(one.at for one in kept) - min(one.at for one in kept) > 14 * DAY


@given(SETS, RULES)
def test_the_newest_and_pinned_ones_stay(taken, rule):
    expired = dropped(taken, rule)
    assert not [one for one in expired if one.pinned]
    if taken:
        newest = max(one.at for one in taken)
        assert newest in {one.at for one in remaining(taken, expired)}
    free = [one for one in remaining(taken, expired) if not one.pinned]
    assert len(free) <= max(rule.hourly + rule.daily + rule.weekly, 1)


@given(SETS, RULES)
def test_retention_is_idempotent(taken, rule):
    assert dropped(remaining(taken, dropped(taken, rule)), rule) == ()


@given(SETS, RULES, st.integers(0, 10))
def test_larger_rule_deletes_no_additional_snapshots(taken, rule, more):
    larger = RetentionRule(
        hourly=rule.hourly + more, daily=rule.daily + more, weekly=rule.weekly + more
    )
    assert set(dropped(taken, larger)) <= set(dropped(taken, rule))


@given(st.lists(SETS, max_size=3), st.integers(0, 2000))
def test_size_cap_is_met_and_spares_the_newest(several, most):
    clusters = {
        str(n): [Taken(key=f"{n}/{o.key}", at=o.at, size=o.size) for o in taken]
        for n, taken in enumerate(several)
    }
    everything = [one for taken in clusters.values() for one in taken]
    expired = surplus(clusters, most)
    rest = remaining(everything, expired)
    for taken in clusters.values():
        assert not taken or max(taken, key=lambda o: (o.at, o.key)) in rest
    newest = [max(t, key=lambda o: (o.at, o.key)) for t in clusters.values() if t]
    if retention.total_size(newest) <= most:
        assert retention.total_size(rest) <= most


def history(name, size, count, **known):
    return [
        Taken(key=f"{name}{n}", at=NOW - n * HOUR, size=size, **known)
        for n in range(count)
    ]


def test_size_cap_deletes_from_the_largest_cluster():
    clusters = {"small": history("s", 1, 30), "large": history("l", 134, 10)}
    assert [one.key for one in surplus(clusters, 1000)] == ["l8", "l7", "l6"]


def live_under_cap(files, days, rule):
    """Return the ages in hours that hourly snapshots have after so many days."""
    kept = []
    for hour in range(days * 24):
        now = NOW + hour * HOUR
        kept.append(Taken(key=f"{hour:05}", at=now, size=1))
        kept = remaining(kept, dropped(kept, rule, now=now))
        kept = remaining(kept, surplus({"a": kept}, files, now=now, rules={"a": rule}))
    return sorted((now - one.at) // HOUR for one in kept)


@pytest.mark.parametrize("days", [30, 150])
def test_size_cap_thins_the_hourly_snapshots_first(days):
    uncapped = live_under_cap(1000, days, RetentionRule())

    ages = live_under_cap(20, days, RetentionRule())

    assert len(ages) == 20
    assert ages[:8] == list(range(8))
    assert {age for age in uncapped if age >= 24} <= set(ages)
    assert ages[-1] <= 28 * 24


def test_a_tight_cap_thins_the_daily_snapshots_next_and_keeps_the_oldest():
    taken = snapshots_every(1, 30 * 24)
    taken = remaining(taken, dropped(taken, RetentionRule()))
    weekly = remaining(taken, dropped(taken, RetentionRule(hourly=0, daily=0)))

    assert remaining(taken, surplus({"a": taken}, 10 * len(weekly))) == weekly
    assert remaining(taken, surplus({"a": taken}, 20)) == [taken[0], taken[-1]]


def test_a_tight_cap_does_not_keep_its_oldest_snapshot_forever():
    assert live_under_cap(3, 70, RetentionRule())[-1] <= 28 * 24


@pytest.mark.parametrize(
    "reason", sorted(set(SnapshotReason) - {SnapshotReason.SCHEDULED})
)
def test_unscheduled_snapshots_do_not_evict_a_small_cluster(reason):
    large = history("l", 134, 10, reason=reason)
    assert surplus({"small": history("s", 1, 30), "large": large}, 1000) == ()


@pytest.mark.parametrize(
    "reason", sorted(set(SnapshotReason) - {SnapshotReason.SCHEDULED})
)
def test_other_snapshots_stay_seven_days_or_until_deleted(reason):
    taken = history("a", 1, 3, reason=reason)
    assert dropped(taken, NOTHING, now=NOW + 7 * DAY) == ()
    # The last two have their own expiry time, which `select_temporary` applies.
    is_permanent = reason in {"manual", "before_delete", "point_in_time", "analysis"}
    assert len(dropped(taken, NOTHING, now=NOW + 9 * DAY)) == (0 if is_permanent else 2)


def test_the_last_one_before_a_drop_in_keys_stays_thirty_days():
    taken = [
        Taken(key=str(n), at=NOW + n, keys=keys, size=1)
        for n, keys in enumerate((300, 500, 0, 0))
    ]
    assert [o.key for o in dropped(taken, NOTHING, now=NOW + 29 * DAY)] == ["0", "2"]
    assert [o.key for o in surplus({"a": taken}, 0)] == ["2", "0"]
    assert len(dropped(taken, NOTHING, now=NOW + 31 * DAY)) == 3


@pytest.mark.parametrize("hours", [1, 5, 24, 200])
@pytest.mark.parametrize(
    "rule", [RetentionRule(), NOTHING, RetentionRule(hourly=0, daily=2, weekly=1)]
)
def test_predicted_expiry_matches_deletion(hours, rule):
    kept = snapshots_every(hours, 300)
    predicted, deleted, now = predict_expiry(kept, rule, hours, NOW), {}, NOW
    while now <= max(predicted.values()):
        expired = dropped(kept, rule, now=now)
        deleted |= {one.key: now for one in expired if one.key in predicted}
        now += hours * HOUR
        kept = [*remaining(kept, expired), Taken(key=str(now), at=now)]
    assert deleted == predicted


def test_a_point_in_time_snapshot_is_not_the_newest_and_shows_no_drop_in_keys():
    source = retention.RetentionEntry(
        key="a",
        at=0,
        reason=SnapshotReason.BEFORE_POINT_IN_TIME,
        keys=900,
        verified=True,
    )
    rewound = retention.RetentionEntry(
        key="b", at=1, reason=SnapshotReason.POINT_IN_TIME, keys=1, verified=True
    )
    assert retention.key_drops([source, rewound]) == {}
    assert retention.select_expired([source, rewound], RetentionRule(), 10**9) == ()
