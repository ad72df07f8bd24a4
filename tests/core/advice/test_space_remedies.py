"""The advised settings, checked against a model of etcd's periodic compactor."""

from collections import deque

import pytest

from clusters.core.advice.space import judge_space
from clusters.core.advice.space_facts import SpaceEvidence, SpaceFacts
from clusters.core.analysis.measurements import stored_rate
from clusters.core.etcd.option_input import option_value
from clusters.core.etcd.options import option_problems
from clusters.core.health.growth import Growth, Rise
from clusters.core.quantities import SECOND, parse_duration
from tests.core.analysis.builders import (
    CONFIGMAPS,
    EXTERNAL,
    GB,
    MB,
    advised,
    analyze,
    result,
    stored,
    written,
)

pytestmark = pytest.mark.quick

RETENTION, QUOTA = "auto_compaction_retention", "quota_backend_bytes"
# From the end of a compaction by hand until the last member has its new options
RESTART_SECONDS = 60


def most_seconds_kept(retention):
    """Run the loop of v3compactor/periodic.go, in ticks of a tenth of the retention.

    Each compaction takes a tick, during which the writes go on.
    """
    tick = retention / 10
    revisions, compacted, last_success, most = deque(maxlen=11), -RESTART_SECONDS, 0, 0
    for now in range(1, 100):
        revisions.append((now - 1) * tick)
        most = max(most, (now + 1) * tick - compacted)
        if now - last_success >= 10:
            compacted, last_success = revisions[0], now
    return most


def assert_stays_writable(found, quota, current, rate):
    options = {n: option_value(n, value) for n, value in advised(found).items()}
    assert list(option_problems(options, None)) == []
    assert quota <= options.get(QUOTA, quota) <= max(quota, 8 * GB)
    kept = most_seconds_kept(parse_duration(options[RETENTION], SECOND))
    assert current + rate * kept < options.get(QUOTA, quota)


@pytest.mark.parametrize("quota", [16 * MB, 64 * MB, 190 * MB, 2 * GB, 8 * GB, 32 * GB])
@pytest.mark.parametrize("filled", [0.1, 0.6, 0.95])
@pytest.mark.parametrize("has_snapshot", [True, False])
def test_the_advised_retention_fits_the_rate(quota, filled, has_snapshot):
    size = int(filled * quota)
    current = size // 3
    history = [stored(current=current, old=size - current)] if has_snapshot else []
    for rate, value, on_disk in (
        (5, 100, 200),
        (3000, 100, 200),
        (50, 2100, 4096),
        (50, 20_000, 24_576),
        (500, 20_000, 24_576),
        (20, MB, MB + 8192),
    ):
        found = analyze(
            result(*history, written("/app/state", rate, value), size=size, quota=quota)
        )

        assert_stays_writable(found, quota, current, rate * on_disk)


@pytest.mark.parametrize("quota", [16 * MB, 64 * MB, 190 * MB, 2 * GB])
def test_a_full_cluster_gets_the_options_that_it_got_while_filling(quota):
    full, filling = (
        analyze(result(stored(old=old), written(), quota=quota))
        for old in (quota, quota // 2)
    )

    assert_stays_writable(full, quota, 20_000, 50 * 24_576)
    assert advised(full) == advised(filling)


@pytest.mark.parametrize(
    ("quota", "rate", "expected"),
    [
        (2 * GB, 5, ("1h", None)),
        (2 * GB, 50, ("5m", None)),
        (400 * MB, 50, ("5m", 1600 * MB)),
        (190 * MB, 50, ("5m", 1520 * MB)),
        (16 * MB, 50, ("5m", 2 * GB)),
        (2 * GB, 3000, ("30s", 8 * GB)),
        (None, 50, ("5m", None)),
    ],
)
def test_the_quota_grows_only_for_a_retention_under_five_minutes(quota, rate, expected):
    found = analyze(result(stored(old=5 * MB), written(rate=rate), quota=quota))

    options = advised(found)
    assert (options[RETENTION], int(options.get(QUOTA, 0)) or None) == expected


def test_a_cluster_that_follows_the_advice_gets_no_more():
    measured = result(stored(old=130 * MB), written(), quota=380 * MB)

    found = analyze(measured, auto_compaction_retention="1m")

    assert (found.seconds_until_full, found.finding.cures) == (None, ())


def test_a_cluster_that_filled_despite_its_retention_gets_a_shorter_one():
    measured = result(stored(current=100, old=2 * GB))

    assert (
        advised(analyze(measured, auto_compaction_retention="1h"))[RETENTION] == "30m"
    )


def test_the_finding_says_when_no_setting_can():
    found = analyze(result(written(rate=500, size=MB), size=100 * MB))

    assert str(found.finding.cures[-1].message).startswith("No setting can keep")
    assert advised(found) == {QUOTA: str(8 * GB)}


@pytest.mark.parametrize(("rate", "options"), [(20, {}), (200, {QUOTA: str(8 * GB)})])
def test_kubernetes_gets_no_auto_compaction(rate, options):
    churn = written("/registry/configmaps/x/", rate, **CONFIGMAPS)

    found = analyze(result(churn, size=9 * MB))

    assert advised(found) == options
    assert "kube-apiserver compacts" in str(found.finding.cures[-1].message)


@pytest.mark.parametrize(
    ("quota", "options"), [(2 * GB, {QUOTA: str(8 * GB)}), (8 * GB, {})]
)
def test_new_keys_get_only_time(quota, options):
    found = analyze(
        result(written("/jobs/", 200, new=200), size=MB, quota=quota),
        auto_compaction_retention="1h",
    )

    messages = [str(cure.message) for cure in found.finding.cures]
    assert advised(found) == options
    assert "because a client keeps adding keys" in str(found.finding.message)
    assert "The client that writes /jobs/ must delete" in messages[-1]


@pytest.mark.parametrize(
    ("may_maintain", "command"),
    [(False, ""), (True, "etcdpanel cluster free-space a --wait")],
)
def test_an_external_cluster_gets_flags(may_maintain, command):
    measured = result(stored(old=160 * MB), written(), quota=190 * MB)

    space, options = analyze(
        measured, EXTERNAL, may_maintain=may_maintain
    ).finding.cures

    assert (options.command, space.command) == ("", command)
    assert str(options.message).endswith(
        "with --auto-compaction-mode=periodic --auto-compaction-retention=5m "
        "--quota-backend-bytes=1593835520."
    )


@pytest.mark.parametrize(
    ("size", "expected"), [(100, 178), (2100, 4096), (20_000, 20_480)]
)
def test_a_revision_takes_its_share_of_whole_pages(size, expected):
    assert stored_rate(written(rate=1, size=size)) == pytest.approx(expected, abs=1)


def first_remedy(size, quota, rise=None, **given):
    last, floor = rise or Rise(), given.pop("floor", 0) * MB
    facts = SpaceFacts(
        name="a",
        now=1000,
        size=size * MB,
        in_use=given.pop("in_use", size) * MB,
        quota=quota * MB,
        options={RETENTION: "1h"},
        growth=Growth(last=last, is_steady=last.seconds > 28, floor=floor),
        **given,
    )
    remedy = judge_space(facts).remedies[0]
    raised = int(remedy.options.get(QUOTA, 0)) // MB
    return remedy.kind, raised, remedy.options.get(RETENTION)


def test_what_a_compaction_left_is_not_compacted_again():
    rewrites = Rise(5000, 900, 1000, 5, 0)

    assert first_remedy(1740, 2048, rewrites, floor=1739) == ("set_options", 4096, None)
    assert first_remedy(7000, 8192, rewrites, floor=6999) == ("client", 0, None)


@pytest.mark.parametrize(
    ("rise", "analysis", "blamed"),
    [
        (Rise(MB, 960, 1000, 50, 0), SpaceEvidence(), []),
        (Rise(MB, 960, 1000, 50, 12), SpaceEvidence(), []),
        (Rise(MB, 700, 1000, 50, 50), SpaceEvidence(new_key_size=100), ["adding"]),
        (Rise(MB, 700, 1000, 50, 0), SpaceEvidence(), ["rewriting"]),
    ],
    ids=["not counted yet", "partly counted", "larger than before", "no new key"],
)
def test_only_a_client_that_adds_no_keys_is_said_to_rewrite(rise, analysis, blamed):
    size = {"size": 100 * MB, "in_use": 100 * MB, "quota": 128 * MB}
    growth = Growth(last=rise, is_steady=True)
    facts = SpaceFacts(name="a", now=1000, growth=growth, analysis=analysis, **size)

    text = str(judge_space(facts).text)

    assert [word for word in ("adding", "rewriting") if word in text] == blamed


def test_a_burst_shortens_no_retention():
    assert first_remedy(1700, 2048, Rise(MB, 995, 1000)) == ("fix_space", 4096, None)


def test_free_pages_cost_no_history():
    assert first_remedy(1700, 2048, in_use=900) == ("defragment_cluster", 0, None)


def test_the_quota_stays_within_the_disk():
    new_keys = Rise(MB, 900, 1000, 50, 50)

    assert first_remedy(50, 2048, new_keys, disk_room=5 * GB) == (
        "set_options",
        4096,
        None,
    )


def test_five_minutes_of_history_come_before_staying_below_80_percent():
    known, hot_key = SpaceEvidence(current_bytes=6500 * MB), Rise(MB, 900, 1000, 50, 0)

    assert first_remedy(7000, 8192, hot_key, analysis=known) == ("fix_space", 0, "5m")


def test_the_keys_of_a_writer_that_has_stopped_are_not_compacted():
    ended = Growth(last=Rise(MB, 100, 200, 50, 50))
    size = {"size": 109 * MB, "in_use": 109 * MB, "quota": 128 * MB}

    found = judge_space(SpaceFacts(name="a", now=1000, growth=ended, **size))

    assert (found.remedies[0].kind, found.remedies[0].options) == (
        "set_options",
        {QUOTA: str(256 * MB)},
    )


@pytest.mark.parametrize("rate", [5 * MB, 50 * MB])
@pytest.mark.parametrize(("quota", "raised"), [(64, 2048), (2048, 4096)])
def test_a_burst_that_fills_the_database_gets_a_moderate_quota(rate, quota, raised):
    found = first_remedy(quota, quota, Rise(rate, 995, 1000), has_alarm=True)

    assert found == ("fix_space", raised, "5m")


def test_a_burst_sets_no_retention_for_kubernetes():
    burst = Rise(50 * MB, 995, 1000)

    assert first_remedy(64, 64, burst, has_alarm=True, is_kubernetes=True)[2] is None


@pytest.mark.parametrize(
    ("size", "in_use", "is_advised"),
    [(628, 504, True), (628, 600, False), (525, 515, False)],
    ids=["free pages", "current keys", "little gain"],
)
def test_free_pages_beside_current_keys_are_defragmented(size, in_use, is_advised):
    facts = SpaceFacts(
        name="a",
        now=0,
        size=size * MB,
        in_use=in_use * MB,
        quota=649 * MB,
        analysis=SpaceEvidence(current_bytes=in_use * MB),
    )

    first = judge_space(facts).remedies[0]

    assert (first.kind == "defragment_cluster") == is_advised
