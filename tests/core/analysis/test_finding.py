"""The cause that an analysis leads with, and its forecast."""

from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from clusters.core.analysis.results import (
    AnalysisResult,
    RowKind,
    SlowRequestRow,
    SnapshotScope,
)
from clusters.core.keyspace.wire import from_wire, to_wire
from tests.core.analysis.builders import (
    CONFIGMAPS,
    EXTERNAL,
    GB,
    HOT,
    MANAGED,
    MB,
    NOW,
    analyze,
    result,
    stored,
    written,
)

pytestmark = pytest.mark.quick

YEAR = 365 * 86_400
SMALL = stored("/config/", current=50_000, keys=40)
MILLION = stored("/jobs/", current=90 * MB, keys=1_000_000)
LEASED = stored("/locks/", current=MB, keys=500, leased_keys=500)
HOT_KEY = (stored(old=100 * MB), stored("/other/", current=MB, keys=9), written())
CHURN = "/registry/configmaps/x/"
EMPTY = SnapshotScope(id="s", taken_at=NOW, revision=1, size=20_480)

# The result; the code, prefix and kinds of cures; the message
CASES = {
    "hot key": (
        result(*HOT_KEY, quota=190 * MB),
        ("old_revisions", HOT, "compaction"),
        (
            "96 % of the database is old revisions of /app/state, which is written 50 "
            "times a second. The database is growing fast, because a client keeps "
            "rewriting keys. Full in about 1 minute at this pace."
        ),
    ),
    "hot key without a snapshot": (
        result(written(), size=110 * MB, quota=190 * MB),
        ("frequent_writes", HOT, "compaction"),
        (
            "/app/state is written 50 times a second, which adds 3.4 GB an hour. The "
            "database is growing fast"
        ),
    ),
    "hot key with a snapshot from before it": (
        result(MILLION, written(), size=900 * MB),
        ("frequent_writes", HOT, "compaction"),
        "/app/state is written 50 times a second",
    ),
    "hot key beside a larger prefix": (
        result(MILLION, stored(old=10 * MB), written(), quota=190 * MB),
        ("frequent_writes", HOT, "compaction"),
        "/app/state is written 50 times a second",
    ),
    "hot key in a full cluster": (
        result(stored(old=185 * MB), quota=190 * MB),
        ("old_revisions", HOT, "compaction"),
        "97 % of the database is old revisions of /app/state. No writes:",
    ),
    "hot key before a watcher leak": (
        result(*HOT_KEY, watchers=5000, leases=5000),
        ("old_revisions", HOT, "compaction client"),
        "50 times a second. The cluster has 5,000 watchers.",
    ),
    "hot key that no setting fits": (
        result(written(rate=500, size=MB), size=100 * MB),
        ("frequent_writes", HOT, "quota client"),
        "is written 500 times a second",
    ),
    "old revisions of many prefixes": (
        result(*(stored(f"/{n}/", old=(50 - n) * MB) for n in range(5))),
        ("old_revisions", "/0/", "compaction"),
        "97 % of the database is old revisions of /0/ and others.",
    ),
    "a million small keys beside a heartbeat": (
        result(MILLION, written("/beat", 10, 50), quota=None),
        ("current_keys", "/jobs/", "client"),
        (
            "97 % of the database is 1,000,000 keys in /jobs/, with 94 bytes each on "
            "average, including partly filled pages."
        ),
    ),
    "a million keys without a common prefix": (
        result(stored("", current=90 * MB, keys=1_000_000)),
        ("current_keys", "", "client"),
        "1,000,000 keys in the rest of the keyspace",
    ),
    "large values": (
        result(stored("/blobs/", current=1700 * MB, keys=1700)),
        ("current_keys", "/blobs/", "quota client"),
        "including partly filled pages. The database is nearly full",
    ),
    "current keys and some history in a full cluster": (
        result(stored("/a/", current=130 * MB, old=55 * MB, keys=99), quota=190 * MB),
        ("current_keys", "/a/", "compaction client"),
        "No writes: the database is full",
    ),
    "new keys": (
        result(written("/jobs/", 1000, 100, new=1000), size=MB),
        ("new_keys", "/jobs/", "client"),
        ("/jobs/ gains 1,000 keys a second, which adds 611.4 MB an hour."),
    ),
    "new keys beside a hot key": (
        result(written(), written("/jobs/", 10, new=10), size=MB),
        ("frequent_writes", HOT, "compaction client"),
        "/app/state is written",
    ),
    "a queue": (
        result(written("/queue/", 100, new=51, deletes=49), size=MB),
        ("frequent_writes", "/queue/", "compaction"),
        "/queue/ is written 100 times a second",
    ),
    "free pages": (
        result(SMALL, free=600 * MB),
        ("free_pages", "", "free_space"),
        "100 % of the database is free pages",
    ),
    "free pages since the snapshot": (
        result(stored(old=600 * MB), in_use=62 * MB),
        ("free_pages", "", "free_space"),
        "90 % of the database is free pages",
    ),
    "leases that never end": (
        result(LEASED, leases=500, ttl=YEAR),
        ("many_leases", "/locks/", "client"),
        (
            "The cluster has 500 leases, with a TTL of up to 365 days. Leases hold 500 "
            "keys in /locks/."
        ),
    ),
    "one lease that fills the database": (
        result(LEASED, leases=1, ttl=YEAR, quota=int(1.2 * MB)),
        ("many_leases", "/locks/", "quota client"),
        "The cluster has 1 lease, with a TTL",
    ),
    "leases without keys": (
        result(SMALL, leases=200, ttl=YEAR),
        ("many_leases", "", "client"),
        "The cluster has 200 leases, with a TTL of up to 365 days.",
    ),
    "leases without a snapshot": (
        result(size=MB, leases=20_000),
        ("many_leases", "", "client"),
        "The cluster has 20,000 leases.",
    ),
    "short leases": (
        result(LEASED, leases=500, ttl=60),
        ("nothing_stands_out", "/locks/", ""),
        "Nothing stands out.",
    ),
    "leases that were revoked since the snapshot": (
        replace(result(LEASED, leases=500, ttl=YEAR), leases=2),
        ("nothing_stands_out", "/locks/", ""),
        "Nothing stands out.",
    ),
    "a watcher leak beside a slow writer": (
        result(SMALL, written(rate=10, size=500), watchers=500, slow_watchers=1),
        ("many_watchers", "", "client"),
        "The cluster has 500 watchers.",
    ),
    "watchers beside old revisions": (
        result(stored(old=900 * MB), watchers=500),
        ("old_revisions", HOT, "compaction client"),
        "old revisions of /app/state. The cluster has 500 watchers.",
    ),
    "slow watchers": (
        result(SMALL, watchers=20, slow_watchers=12),
        ("slow_watchers", "", "client"),
        "12 watchers are behind.",
    ),
    "churn in Kubernetes, which has many watchers": (
        result(written(CHURN, 20, **CONFIGMAPS), size=9 * MB, watchers=700),
        ("frequent_writes", CHURN, "client"),
        (
            "/registry/configmaps/x/ (configmaps in the namespace x) is written 20 "
            "times a second, which adds 1.4 GB an hour."
        ),
    ),
    "churn that fills Kubernetes between its compactions": (
        result(written(CHURN, 200, **CONFIGMAPS), size=9 * MB),
        ("frequent_writes", CHURN, "quota client"),
        "Full in about 9 minutes",
    ),
    "rare, large writes in Kubernetes": (
        result(written(CHURN, 3, 50_000, **CONFIGMAPS), size=30 * MB, quota=128 * MB),
        ("frequent_writes", CHURN, "client"),
        "is written 3.0 times a second",
    ),
    "equal folders": (
        result(*(stored(f"/img/{n}/", current=50 * MB, keys=50) for n in range(6))),
        ("current_keys", "/img/", "client"),
        "97 % of the database is 300 keys in /img/,",
    ),
    "new keys with leases, without a snapshot": (
        result(
            written("/locks/", 40, new=40), size=160 * MB, quota=190 * MB, leases=2000
        ),
        ("new_keys", "/locks/", "quota client client"),
        "The cluster has 2,000 leases.",
    ),
    "calm": (
        result(stored("/a"), SMALL, written(rate=0.2, size=99), watchers=9, leases=3),
        ("nothing_stands_out", "/config/", ""),
        "Nothing stands out. The largest part is /config/, with 40 keys.",
    ),
    "empty": (
        AnalysisResult(size=20_480, in_use=16_384, quota=GB, snapshot=EMPTY),
        ("nothing_stands_out", "", ""),
        "Nothing stands out among 0 keys.",
    ),
    "full without a snapshot": (
        result(size=2 * GB),
        ("cause_unknown", "", "compaction"),
        "Only a new snapshot can show what the database holds. No writes:",
    ),
    "nothing known": (AnalysisResult(), ("cause_unknown", "", ""), "a new snapshot"),
}


@pytest.mark.parametrize("name", CASES)
def test_the_finding_names_the_cause(name):
    measured, expected, words = CASES[name]

    found = analyze(measured)

    kinds = " ".join(cure.kind for cure in found.finding.cures)
    assert words in str(found.finding.message)
    assert (found.finding.code, found.finding.prefix, kinds) == expected
    assert (
        replace(found, finding=None, evidence=None, seconds_until_full=None) == measured
    )


@pytest.mark.parametrize(
    ("measured", "options", "seconds"),
    [
        (result(written(), size=90 * MB, quota=190 * MB), {}, 102),
        (result(written(), size=90 * MB, free=80 * MB, quota=190 * MB), {}, 184),
        (result(written(), size=190 * MB, quota=190 * MB), {}, 0),
        (result(written(), size=MB, quota=None), {}, None),
        (result(size=90 * MB), {}, None),
        (result(written(rate=0.2, size=100), size=MB), {}, None),
        (result(written(), size=MB), {"retention": "1h"}, 2096),
        (result(written(), size=MB), {"retention": "1"}, 2096),
        (result(written(), size=MB), {"retention": "20m"}, 2096),
        (result(written(), size=MB), {"retention": "15m"}, None),
        (result(written(), size=MB), {"retention": "1000", "mode": "revision"}, None),
        (
            result(written(), size=90 * MB, quota=190 * MB),
            {"retention": "1", "mode": "revision"},
            102,
        ),
        (result(written("/a/", new=50), size=MB), {"retention": "1m"}, 2096),
        (result(written(new=1), size=MB), {"retention": "1m"}, None),
    ],
)
def test_the_forecast_counts_free_pages_and_compaction(measured, options, seconds):
    options = {f"auto_compaction_{name}": value for name, value in options.items()}

    found = analyze(measured, **options)

    assert found.seconds_until_full == pytest.approx(seconds, abs=1)


@pytest.mark.parametrize(
    ("age", "rate", "code"),
    [
        (600, 50, "old_revisions"),
        (86_400, 50, "frequent_writes"),
        (YEAR, 0, "old_revisions"),
    ],
)
def test_an_old_snapshot_of_the_same_size_is_stale_after_many_writes(age, rate, code):
    measured = result(stored("/a", old=150 * MB), written("/a", rate), age=age)

    assert analyze(measured).finding.code == code


def test_slow_requests_do_not_affect_the_finding():
    slow = SlowRequestRow(
        kind=RowKind.KEY,
        prefix="/s",
        client="c",
        count=999,
        slowest_seconds=9,
        methods=(),
    )

    found = analyze(result(SMALL, slow_requests=(slow,)))

    assert found.finding == analyze(result(SMALL)).finding


def test_a_key_is_shortened_text_in_messages_and_never_part_of_a_command():
    key = "/{share}$(reboot)" + "x" * 1000

    finding = analyze(result(stored(key, old=150 * MB), written(key))).finding

    assert finding.prefix == key
    assert f"{key[:120]}…, which" in str(finding.message)
    assert [("reboot" in cure.command) for cure in finding.cures] == [False]


SIZES = st.sampled_from([1, 100, 20_000, MB, 200 * MB, 9 * GB])
COUNTS = st.sampled_from([0, 1, 50, 100_000])
PREFIXES = st.sampled_from(["", HOT, "/a/"])
ROWS = st.builds(
    stored, PREFIXES, current=SIZES, old=SIZES, keys=COUNTS, leased_keys=COUNTS
) | st.builds(
    lambda prefix, new, deletes, rest, size, resource: written(
        prefix, new + deletes + rest, size, new=new, deletes=deletes, resource=resource
    ),
    *(PREFIXES, COUNTS, COUNTS, COUNTS, SIZES, st.sampled_from(["", "", "pods"])),
)


@settings(max_examples=200, deadline=None)
@given(
    rows=st.lists(ROWS, max_size=3),
    size=st.none() | SIZES,
    quota=st.sampled_from([None, 16 * MB, 2 * GB, 8 * GB, 64 * GB]),
    leases=COUNTS,
    spec=st.sampled_from([MANAGED, EXTERNAL]),
)
def test_any_result_gets_a_finding_that_can_be_stored(rows, size, quota, leases, spec):
    found = analyze(
        result(*rows, size=size, quota=quota, leases=leases, ttl=YEAR), spec
    )

    assert str(found.finding.message)
    assert all(str(cure.message) for cure in found.finding.cures)
    assert found.seconds_until_full is None or found.seconds_until_full >= 0
    assert from_wire(AnalysisResult, to_wire(found)) == found


def test_leases_are_named_beside_a_larger_cause_in_a_full_cluster():
    leased = stored("/locks/", current=30 * MB, keys=2000, leased_keys=2000)
    given = result(stored(old=155 * MB), leased, quota=190 * MB, leases=2000, ttl=YEAR)
    finding = analyze(given).finding
    assert finding.code == "old_revisions"
    assert "Leases hold 2,000 keys in /locks/." in str(finding.cause)
    assert "revoke" in str(finding.cures[-1].message)


def test_a_cluster_that_does_not_answer_is_described_by_its_snapshot():
    given = replace(result(MILLION), size=None, in_use=None, write_period=None)
    message = str(analyze(given).finding.message)
    assert message.startswith("No member answered. In the last snapshot: 97 %")


def test_new_keys_are_the_cause_once_compaction_bounds_a_hot_key():
    events = (written(f"/events/{n}/", 6, new=6) for n in range(6))
    given = result(written(), *events, size=MB)
    finding = analyze(given, auto_compaction_retention="1m").finding
    assert (finding.code, finding.prefix) == ("new_keys", "/events/")


def test_a_snapshot_is_stale_once_its_keys_are_deleted():
    assert analyze(result(MILLION, age=300, keys=900_000)).finding.prefix == "/jobs/"
    assert analyze(result(MILLION, age=300, keys=0)).finding.code == "cause_unknown"
