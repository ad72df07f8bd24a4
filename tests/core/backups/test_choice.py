"""Guarantees 8 and 9 for random histories, and examples of the choice of data."""

import random
from contextlib import suppress
from dataclasses import replace

import pytest

from clusters.core.backups.change_log import GapReason
from clusters.core.backups.choice import Wanted, choose, list_needed, list_newest
from clusters.core.backups.manifest import SnapshotReason
from clusters.core.backups.named_snapshot import find_last_before_reset, find_named
from clusters.core.backups.restore_window import select_before
from clusters.core.backups.retention import (
    RetentionEntry,
    RetentionRule,
    select_expired,
)
from clusters.core.clock import find_latest_times
from clusters.core.errors import SpecError
from tests.core.backups.cluster_model import YEAR, Model

pytestmark = [pytest.mark.guarantee, pytest.mark.quick]


def ask(model, **wanted):
    return choose(model.history(), Wanted(**wanted), model.now, model.read_times)


def refusal(model, **wanted):
    with pytest.raises(SpecError) as refused:
        ask(model, **wanted)
    return refused.value.problems[0]


def play(seed, *, is_old_format):
    """Yield the model after each event, with the newest data that the panel stored."""
    chance, model = random.Random(seed), Model(is_old_format=is_old_format)

    def fail_recovery():
        model.take_snapshot()
        model.write()
        model.fail_recovery(
            chance.choice([n for n in model.live if n >= model.compacted])
        )

    events = [
        *[model.write] * 8,
        *[model.check, model.take_snapshot, model.toggle_recording] * 2,
        *[model.compact, model.change_version, model.undo, model.reset],
        *[model.accept_reset, model.analyze, model.cut_over, fail_recovery],
        lambda: model.restore(
            chance.choice(model.snapshots), raises=chance.random() < 0.6
        ),
    ]
    if not is_old_format:  # the files of earlier releases are ordered by their stamps
        steps = (0, 0, 0, -301, 3 * 3600 + 1, -86_401, YEAR + 1)
        events += [lambda: model.step_clock(chance.choice(steps))] * 2
    stored = ()
    for _ in range(40):
        taken = len(model.snapshots)
        (event := chance.choice(events))()
        if event is fail_recovery and not model.log:
            stored = model.named
        elif model.log or len(model.snapshots) > taken:
            stored = model.data
        yield model, stored


def check_newest(model, stored):
    """Guarantee 9: the newest stored data, or a refusal while a reset is unaccepted."""
    found = [model.read(choice) for choice in list_newest(model.history())]
    if not model.before_resets:
        # Without the database, the files of earlier releases do not show an acceptance.
        is_unknown = model.is_old_format and not model.exists
        assert found[0] == stored if is_unknown else found == [stored]
        return
    assert model.before_resets[-1] in found
    if len(found) > 1:
        assert refusal(model).code == "several_histories"


def check_name(model):
    """A name has the last backup or restore, or else reports an unaccepted reset."""
    history = model.history()
    named = find_named(history)
    before = find_last_before_reset(history, named)
    assert model.contents[named.key][0] == model.named
    if before:
        # The database shows only whether the last reset was accepted.
        is_unknown = model.is_old_format and (
            model.has_accepted_reset or not model.exists
        )
        assert is_unknown or model.contents[before.key][0] == model.before_resets[0]
    elif model.before_resets:
        assert model.named == model.before_resets[0]


def check_time(model, moment):
    """Guarantee 8: exactly that moment's data if it was recorded, and never later."""
    same = [one for one in model.moments if abs(one.label - moment.label) < 1000]
    try:
        choice = ask(model, at=moment.label)
    except SpecError as error:
        code = error.problems[0].code
        is_single = model.offset == 0 and model.moments == sorted(
            model.moments, key=lambda one: one.label
        )
        assert not (moment.is_recorded and is_single and code == "time_ambiguous")
        return False
    data = model.read(choice)
    near = [one.data for one in same if abs(one.label - moment.label) <= 10]
    earlier = [one.data for one in same if one.label <= moment.label]
    assert data in (near if choice.uncertain_seconds <= 1 else [*earlier, *near])
    return data == moment.data


@pytest.mark.parametrize("is_old_format", [False, True], ids=["new files", "old files"])
def test_random_histories_keep_the_guarantees(is_old_format):
    exact = 0
    for seed in range(40):
        for model, stored in play(seed, is_old_format=is_old_format):
            check_newest(model, stored)
            check_name(model)
        for model.exists in (True, False):  # the cluster or the panel may be lost
            check_newest(model, stored)
            check_name(model)
            past = [one for one in model.moments if one.label < model.now]
            exact += sum(check_time(model, moment) for moment in past[::3])
            for revision, data in model.live.items() if not model.before_resets else ():
                with suppress(SpecError):
                    choice = ask(model, revision=revision)
                    assert choice.is_replaced or model.read(choice) == data
    assert exact > 500


def apply_retention(model, seconds):
    """Keep a window of `seconds` and no periodic snapshot, by the panel's rules."""
    history = model.history()
    bases = sorted(base for run in history.window.runs for base in run.bases)
    times = find_latest_times([base.at for base in bases], model.now)
    if count := sum(at <= model.now - seconds for at in times):
        expired = select_before(sorted(model.segments), bases[count - 1])
        model.segments = [one for one in model.segments if one not in expired]
    history = model.history()
    kept = history.window.base_keys | {c.source.key for c in list_needed(history)}
    entries = [
        RetentionEntry(key=s.key, at=s.timestamp, order=s.order, reason=s.reason)
        for s in model.snapshots
    ]
    rule = RetentionRule(hourly=0, daily=0, weekly=0)
    gone = {one.key for one in select_expired(entries, rule, model.now)}
    gone = {*gone, *history.local} - kept
    model.snapshots = [one for one in model.snapshots if one.key not in gone]


def test_retention_leaves_the_window_and_the_newest_data_of_random_histories():
    checked = deleted = 0
    for seed in range(40):
        *_, (model, stored) = play(seed, is_old_format=False)
        if model.before_resets:  # the panel also spares the other branch's log
            continue
        # Each moment takes 10 s, whatever the clock showed.
        recent = [one for one in model.moments[-19:] if one.is_recorded]
        promised = [one for one in recent if 0 < model.now - one.label < 200]
        restorable = [one for one in promised if check_time(model, one)]
        files = len(model.segments) + len(model.snapshots)
        apply_retention(model, 200)
        check_newest(model, stored)
        assert all(check_time(model, one) for one in restorable), seed
        checked += len(restorable)
        deleted += files - len(model.segments) - len(model.snapshots)
    assert min(checked, deleted) > 100


def recorded(writes=3):
    model = Model()
    model.record()
    for _ in range(writes):
        model.write()
    model.wait()
    return model


def test_a_lost_base_is_passed_over_for_an_earlier_one():
    model = recorded()
    model.take_snapshot()
    model.write()
    model.wait()
    *_, first, second = model.snapshots
    assert ask(model).source == second

    model.lost = {second.key}

    assert ask(model).source == first
    assert model.read(ask(model)) == model.data
    assert ask(model, snapshot=second, revision=model.revision).source == first
    model.lost = {one.key for one in model.snapshots}
    assert ask(model).has_failed_test


def test_a_log_without_an_intact_base_does_not_hide_an_earlier_one():
    model = recorded()
    model.toggle_recording()
    logged = model.data
    model.write()
    model.record()
    model.write()
    model.wait()
    model.lost = {model.snapshots[-1].key}

    assert model.read(ask(model)) == logged


def test_a_later_snapshot_has_a_revision_whose_base_is_lost():
    model = recorded()
    base, revision, at = model.snapshots[-1], model.revision, model.moments[-1].label
    model.toggle_recording()
    model.write()
    later = model.take_snapshot()
    assert ask(model, revision=revision).source == ask(model, at=at).source == base

    model.lost = {base.key}

    assert ask(model, revision=revision).source == ask(model, at=at).source == later
    assert (ask(model, at=at).revision, ask(model, at=at).at) == (revision, at)


@pytest.mark.parametrize("is_compacted", [False, True])
def test_the_window_has_only_the_times_that_an_intact_base_reaches(is_compacted):
    model = recorded()
    base, early = model.snapshots[-1], model.moments[-3]
    (whole,) = model.history().window.ranges
    model.lost = {base.key}
    assert not model.history().window.ranges

    if is_compacted:
        model.compact()
    later = model.take_snapshot()
    model.write()

    (found,) = model.history().window.ranges
    assert found.first == (later.revision if is_compacted else whole.first)
    assert found.has(early.label) != is_compacted
    # Reading the lost base fails with an error that names its file.
    choice = ask(model, at=early.label)
    assert choice.source == (base if is_compacted else later)
    assert choice.has_failed_test == is_compacted


def test_an_estimated_time_uses_an_earlier_base_if_the_last_one_is_lost():
    model = recorded()
    first, second = model.snapshots[-1], model.take_snapshot()
    model.write()
    model.toggle_recording()
    model.wait()
    model.check()
    at, data = model.now, model.data
    model.write()
    model.compact()
    model.take_snapshot()
    model.lost = {second.key}

    assert ask(model, at=at).source == first
    assert model.read(ask(model, at=at)) == data


def test_a_lost_base_does_not_refuse_the_time_before_its_log():
    model = recorded()
    model.toggle_recording()
    model.write()
    model.check()
    at, source = model.now, model.take_snapshot()
    model.write()
    model.record()
    model.lost = {model.snapshots[-1].key}
    model.write()
    model.compact()
    model.take_snapshot()
    model.write()

    assert [gap.reason for gap in model.history().window.gaps] == [GapReason.DAMAGED]
    assert ask(model, at=at).source == source


def test_a_log_with_a_lost_base_is_a_gap_between_its_neighbors():
    model = recorded()
    for _ in range(2):
        model.restore(model.snapshots[0], raises=False)
        model.write()
        model.wait()
    window = model.history().window
    assert [gap.reason for gap in window.gaps] == [GapReason.RESTORED] * 2

    model.lost = {base.key for base in window.runs[1].bases}

    (gap,) = model.history().window.gaps
    assert (gap.reason, gap.has_revisions) == (GapReason.DAMAGED, False)
    assert (gap.before.run.log, gap.after.run.log) == (
        window.runs[0].log,
        window.runs[2].log,
    )


def test_every_time_in_the_window_has_a_source_that_is_not_lost():
    checked = 0
    for seed in range(40):
        *_, (model, _) = play(seed, is_old_format=False)
        model.lost = {one.key for one in model.snapshots[seed % 2 :: 2]}
        ranges = model.history().window.ranges
        for moment in model.moments:
            if any(one.has(moment.label) for one in ranges):
                with suppress(SpecError):
                    assert ask(model, at=moment.label).source.key not in model.lost
                    checked += 1
    assert checked > 100


def test_a_time_that_occurred_twice_is_refused_with_both_revisions():
    model = recorded(12)
    first, repeated = model.moments[-12], model.moments[-3]
    model.step_clock(-60)
    for _ in range(4):
        model.write()
    model.step_clock(0)
    model.write()
    problem = refusal(model, at=repeated.label)
    assert problem.code == "time_ambiguous"
    assert f"revision {len(repeated.data) + 1}," in str(problem.text)
    assert str(problem.text).count("has revision") == 2
    assert model.read(ask(model, at=first.label)) == first.data


@pytest.mark.parametrize("step", [YEAR, -86_400], ids=["ahead", "behind"])
def test_times_around_a_wrong_clock_and_its_revisions_stay_restorable(step):
    model = recorded()
    before = model.moments[-1]
    model.step_clock(step)
    model.write()
    wrong = (model.revision, model.data)
    model.take_snapshot()
    model.step_clock(0)
    model.write()
    model.wait()
    for moment in (before, model.moments[-1]):
        assert model.read(ask(model, at=moment.label)) == moment.data
    assert model.read(ask(model, revision=wrong[0])) == wrong[1]
    assert model.read(ask(model)) == model.data
    assert {gap.reason for gap in model.history().window.gaps} == {"clock"}


def test_an_unaccepted_reset_needs_a_choice_for_the_newest_data_and_a_revision():
    model = recorded()
    model.reset()
    old, lost = model.snapshots[-2], model.before_resets[0]
    for _ in range(5):
        model.write()
    for model.exists in (True, False):
        for wanted in ({}, {"revision": 3}):
            assert refusal(model, **wanted).code == "several_histories"
        assert model.read(ask(model, snapshot=old)) == lost
        assert model.read(ask(model, snapshot=old, revision=3)) == lost[:2]
    model.exists = True
    model.accept_reset()
    for model.exists in (True, False):
        assert model.read(ask(model)) == model.data


@pytest.mark.parametrize("has_caught_up", [False, True])
def test_a_reset_that_a_snapshot_shows_first_is_in_doubt_until_the_next_check(
    has_caught_up,
):
    model = Model()
    model.write()
    model.check()
    good = model.take_snapshot()
    model.revision, model.data = 1, ()
    empty = model.take_snapshot()
    if has_caught_up:  # no check reports it, so no user could accept it
        model.write()
        model.check()
    before = find_last_before_reset(model.history(), empty)
    assert before == (None if has_caught_up else good)


def test_a_database_from_before_a_restore_does_not_bring_back_the_discarded_data():
    model = recorded()
    model.restore(model.snapshots[0])
    model.write()
    model.etcd_id, model.restored, model.sightings = "c0", None, model.sightings[:1]
    assert model.read(ask(model)) == model.data


def test_a_superseded_majority_that_was_still_backed_up_needs_a_choice():
    model = recorded()
    old = (model.etcd_id, model.revision, model.data)
    model.toggle_recording()
    model.restore(model.snapshots[0])
    model.etcd_id, model.revision, model.data = old
    model.write()
    model.take_snapshot()
    model.exists = False
    assert refusal(model).code == "several_histories"


def test_a_branch_names_its_parent_and_fork_in_its_files():
    model = recorded()
    source = model.take_snapshot()
    model.write()
    model.restore(source, raises=False)
    model.write()
    model.exists = False
    first, second = model.history().branches
    assert (second.parent, second.fork) == (first, source.revision)
    assert model.read(ask(model, revision=2)) == model.data[:1]


def test_retention_goes_by_order_and_ages_no_snapshot_by_a_wrong_stamp():
    now, safety = 10 * YEAR, SnapshotReason.BEFORE_RESTORE
    stamps = {"first": now - 60, "behind": now - YEAR, "ahead": now + YEAR, "last": now}
    entries = [
        RetentionEntry(
            key=key,
            at=at,
            order=now + number,
            reason=safety if key == "behind" else SnapshotReason.SCHEDULED,
        )
        for number, (key, at) in enumerate(stamps.items())
    ]
    rule = RetentionRule(hourly=0, daily=0, weekly=0)
    expired = select_expired(entries, rule, now + 86_400)
    assert [one.key for one in expired] == ["first", "ahead"]


def test_the_previewed_base_stays_the_source_since_it_has_other_users():
    model = recorded()
    model.take_snapshot()
    shown = ask(model)
    assert (
        ask(model, revision=shown.revision, snapshot=shown.source).source
        == shown.source
    )


def test_a_snapshot_without_a_quorum_does_not_replace_a_complete_log():
    model = recorded()
    saved = model.take_snapshot(SnapshotReason.BEFORE_RESTORE)
    model.snapshots[-1] = replace(saved, revision=saved.revision + 5, has_quorum=False)
    assert model.read(ask(model)) == model.data


def test_a_target_without_a_snapshot_has_the_data_of_its_cut_over():
    model = Model()
    source = model.cut_over(takes_snapshot=False)
    assert ask(model).source == source
    assert find_named(model.history()) is None  # instead of its empty snapshot
    assert ask(model, revision=source.revision - 1).source is None


def test_an_analysis_is_needed_only_if_it_alone_has_the_newest_data():
    model = Model()
    model.write()
    backup = model.take_snapshot()
    model.analyze()
    assert [one.source for one in list_needed(model.history())] == [backup]
    model.write()
    newest = model.analyze()
    assert [one.source for one in list_needed(model.history())] == [backup, newest]


def test_a_repeated_restore_by_name_gives_the_same_snapshot():
    model = Model()
    model.cut_over()
    first = find_named(model.history())
    for _ in range(2):
        model.write()
        model.restore(find_named(model.history()))
        assert find_named(model.history()) == first


def miss_writes(*, is_checked=True):
    """Miss two writes, which a snapshot saves before etcd compacts them.

    Return the model, and the moment between the two.
    """
    model = recorded()
    model.check()
    model.log = ""
    model.write()
    if is_checked:
        model.check()
    model.write()
    moment = model.moments[-1]
    model.log = model.last_log  # the recorder is only frozen
    model.segments, kept = [], model.segments
    model.take_snapshot(SnapshotReason.BEFORE_CHANGE)
    model.segments, model.log = kept, ""
    model.compact()
    model.record(GapReason.COMPACTED)
    model.write()
    return model, moment


def test_a_time_in_a_gap_comes_from_the_history_of_a_snapshot():
    model, moment = miss_writes()
    choice = ask(model, at=moment.label)
    assert model.read(choice) == moment.data
    assert (choice.source, choice.uncertain_seconds) == (model.snapshots[-2], 5)


def test_a_gap_has_its_revisions_while_an_intact_snapshot_has_them():
    model, moment = miss_writes()
    assert [gap.has_revisions for gap in model.history().window.gaps] == [True]
    model.lost = {model.snapshots[-2].key}
    assert [gap.has_revisions for gap in model.history().window.gaps] == [False]
    problem = refusal(model, at=moment.label)
    assert problem.code == "time_in_gap"
    assert "snapshot" not in str(problem.text)


@pytest.mark.parametrize("exists", [True, False])
def test_a_time_that_no_check_saw_is_refused_with_the_revisions_in_the_gap(exists):
    model, moment = miss_writes(is_checked=not exists)
    model.exists = exists
    problem = refusal(model, at=moment.label)
    assert problem.code == "time_in_gap"
    assert "before the gap is 4. The snapshot of" in str(problem.text)
    assert "has the later revisions 5 to 6." in str(problem.text)


def test_a_gap_in_a_chosen_history_has_no_data_of_an_abandoned_one():
    model = recorded()
    source = model.take_snapshot()
    model.restore(source)
    model.write()
    model.check()
    at = model.now
    model.restore(source)
    model.write()
    assert refusal(model, at=at, snapshot=model.snapshots[-1]).code == "time_in_gap"


@pytest.mark.parametrize("is_same_log", [True, False])
@pytest.mark.parametrize(
    ("fault", "cause"),
    [("lost", "is damaged"), ("failed", "failed its test"), ("gone", "no base")],
)
def test_the_newest_data_names_what_limits_it_instead_of_an_older_gap(
    is_same_log, fault, cause
):
    model = recorded()
    for _ in range(2):
        model.write()
    model.segments = [one for one in model.segments if one.last != 5]
    if is_same_log:
        model.take_snapshot()
    else:
        model.record(GapReason.COMPACTED)
    base = model.snapshots[-1]
    model.write()
    model.lost = {base.key} if fault == "lost" else set()
    if fault == "gone":
        model.snapshots.remove(base)
    history = model.history()
    history.failed_revisions = {("c0", 7)} if fault == "failed" else ()

    choice = choose(history)

    assert choice.revision == (6 if fault == "failed" else 4)
    if fault == "gone" and is_same_log:  # with the missing files, it needs no base
        cause = "files after revision 4 are missing"
    assert cause in str(choice.timing)
    assert "revision 7" in str(choice.timing)
