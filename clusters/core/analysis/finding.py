"""Name the main cause of what fills or loads a cluster."""

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace
from operator import attrgetter

from clusters.core.advice.forecast import MIN_NEW_SHARE
from clusters.core.advice.space_facts import SpaceFacts
from clusters.core.advice.space_remedies import AFTER_DELETES, is_filled_by_keys
from clusters.core.alerts.conditions import join_sentences
from clusters.core.analysis.measurements import (
    Load,
    get_load,
    new_key_rate,
    stored_rate,
)
from clusters.core.analysis.prefixes import with_folders
from clusters.core.analysis.results import (
    AnalysisResult,
    Cure,
    CureKind,
    Finding,
    HistoryRow,
    Row,
    RowKind,
)
from clusters.core.analysis.wording import (
    count_keys,
    describe_duration,
    format_rate,
    name_row,
)
from clusters.core.checkup.results import format_bytes
from clusters.core.checkup.storage import MIN_RECLAIMABLE, MIN_RECLAIMABLE_OF_QUOTA
from clusters.core.health.growth import HOUR
from clusters.core.text import NOTHING, Text, say, say_count

OLD_REVISIONS, CURRENT_KEYS, FREE_PAGES = "old_revisions", "current_keys", "free_pages"
FREQUENT_WRITES, NEW_KEYS = "frequent_writes", "new_keys"
MANY_LEASES, CAUSE_UNKNOWN = "many_leases", "cause_unknown"
MANY_WATCHERS, SLOW_WATCHERS = "many_watchers", "slow_watchers"
NOTHING_STANDS_OUT = "nothing_stands_out"
_FROM_WRITES = (FREQUENT_WRITES, NEW_KEYS)
_SAME_CAUSE = {(FREQUENT_WRITES, OLD_REVISIONS), (NEW_KEYS, CURRENT_KEYS)}

_MANY_KEYS, _MANY_WRITES, _MANY_WATCHERS, _MANY_SLOW_WATCHERS = 100_000, 5, 300, 5
_MANY_LEASES, _MANY_LONG_LEASES, _LONG_LEASE = 1000, 100, 7 * 24 * HOUR
# Each kube-apiserver watches every resource, and grants leases for events.
_KUBERNETES_FACTOR = 10
_MIN_LEASED_SHARE = 0.1
# Rare writes are named too if they add this share of the quota in an hour.
_LARGE_HOURLY_SHARE = 0.25
_REVOKE_LEASES = join_sentences(
    say(
        "The client that grants the leases must revoke them or use a short TTL. "
        "Revoking a lease deletes its keys."
    ),
    AFTER_DELETES,
)
_NO_ROW = HistoryRow(kind=RowKind.OTHER_KEYS, bytes=0)


@dataclass(frozen=True, slots=True)
class _Cause:
    """What takes space; `bytes` is what it has, or what it writes in an hour."""

    code: str
    message: Text
    row: Row = _NO_ROW
    bytes: float = 0


def find_cause(result: AnalysisResult, facts: SpaceFacts) -> AnalysisResult:
    """Set the finding and the evidence. Viewers see both, so slow requests are unused.

    The priority is: a shortage of space, leases, stored data, watchers, and harmless
    writes. Watchers are also added to any finding that precedes them.
    """
    load = get_load(result, facts)
    is_urgent, evidence = load.is_short, load.facts.analysis
    cause, leases = _find_space_cause(result, load), _find_leases(result, load)
    if leases and (not is_urgent or _is_leased(cause, leases)):
        cause = leases
    finding = watchers = _find_watchers(result, load)
    if cause and watchers and not is_urgent and cause.code in _FROM_WRITES:
        finding = replace(watchers, cause=cause.message)
    elif cause:
        finding = _conclude(result, cause, leases, load)
        if watchers:
            message = join_sentences(finding.message, watchers.message)
            cures = (*finding.cures, *watchers.cures)
            finding = replace(finding, message=message, cures=cures)
    old = sum(row.old_bytes for row in load.history)
    is_known = load.has_snapshot and old == evidence.old_bytes
    return replace(
        result,
        finding=finding or _calm(result, load),
        evidence=evidence,
        compactable_bytes=result.compactable_bytes if is_known else None,
    )


def _conclude(
    result: AnalysisResult, cause: _Cause, leases: _Cause | None, load: Load
) -> Finding:
    """Add leases that may hold a notable share: no other cure removes their keys."""
    text, advice = cause.message, _get_client_advice(cause, load)
    cures = [Cure(kind=CureKind.CLIENT, message=message) for message in advice]
    may_be_leased = cause.code == NEW_KEYS and not load.has_snapshot
    least = -1 if may_be_leased else _MIN_LEASED_SHARE * load.facts.size
    if leases and leases is not cause and leases.bytes > least:
        text = join_sentences(text, leases.message)
        cures.append(Cure(kind=CureKind.CLIENT, message=_REVOKE_LEASES))
    if result.size is None and result.write_period is None:
        text = say("No member answered. In the last snapshot: {cause}", cause=text)
    return Finding(
        code=cause.code,
        message=text,
        cause=text,
        prefix=cause.row.prefix,
        cures=tuple(cures),
    )


def _find_space_cause(result: AnalysisResult, load: Load) -> _Cause | None:
    """Choose between what the database holds and what is being written to it."""
    stored, written = _find_stored(result, load), _find_written(load)
    is_same = written and (written.code, stored.code) in _SAME_CAUSE
    if written and is_same and written.row.prefix == stored.row.prefix:
        return stored
    least = min(
        MIN_RECLAIMABLE, MIN_RECLAIMABLE_OF_QUOTA * (load.facts.quota or math.inf)
    )
    has_many_keys = sum(row.keys for row in load.history) >= _MANY_KEYS
    is_large = stored.bytes >= least or (has_many_keys and stored.code == CURRENT_KEYS)
    if not (load.facts.is_nearly_full or is_large):
        return written
    return written if written and written.bytes > stored.bytes else stored


def _find_stored(result: AnalysisResult, load: Load) -> _Cause:
    """Return the largest of old revisions, current keys and free pages."""
    text = say("Only a new snapshot can show what the database holds.")
    causes = [_Cause(CAUSE_UNKNOWN, text)]
    if (free := load.facts.size - load.facts.in_use) > load.facts.in_use or (
        free > 0 and load.history
    ):
        text = say(
            "{share} of the database is free pages, which etcd reuses but never "
            "releases by itself.",
            share=_percent(free / load.facts.size),
        )
        causes.append(_Cause(FREE_PAGES, text, bytes=free))
    if load.history and result.snapshot:
        size = result.snapshot.size
        causes += [_describe_old(load, size), _describe_current(load, size)]
    return max(causes, key=attrgetter("bytes"))


def _percent(share: float) -> str:
    """Return the number with its sign, which gettext would take for a placeholder."""
    return f"{round(100 * share)} %"


def _select(load: Load, column: str) -> tuple[HistoryRow, Text | str, list[HistoryRow]]:
    """Return the top row, and a name with the rows that it stands for.

    These are all rows, unless the top one has most of the column.
    """
    get = attrgetter(column)
    top = max(with_folders(load.history, get), key=get)
    if not top.prefix or 2 * get(top) >= sum(map(get, load.history)):
        return top, name_row(top), [top]
    return top, say("{subject} and others", subject=name_row(top)), [*load.history]


def _describe_old(load: Load, size: int) -> _Cause:
    top, subject, rows = _select(load, "old_bytes")
    share = _percent(sum(row.old_bytes for row in rows) / size)
    writer = next((row for row in load.writes if row.prefix == top.prefix), None)
    text = say(
        "{share} of the database is old revisions of {subject}.",
        share=share,
        subject=subject,
    )
    if writer and rows == [top]:
        text = say(
            "{share} of the database is old revisions of {subject}, which is written "
            "{rate} times a second.",
            share=share,
            subject=subject,
            rate=format_rate(writer.writes_per_second),
        )
    return _Cause(OLD_REVISIONS, text, top, sum(r.old_bytes for r in load.history))


def _describe_current(load: Load, size: int) -> _Cause:
    top, subject, rows = _select(load, "current_bytes")
    stored, keys = sum(r.current_bytes for r in rows), sum(r.keys for r in rows)
    text = say(
        "{share} of the database is {keys} in {subject}, with {size} bytes each on "
        "average.",
        share=_percent(stored / size),
        keys=count_keys(keys),
        subject=subject,
        size=f"{stored // max(keys, 1):,}",
    )
    return _Cause(CURRENT_KEYS, text, top, sum(r.current_bytes for r in load.history))


def _find_written(load: Load) -> _Cause | None:
    """Return the largest writer; if the database does not fill, only a notable one.

    If it fills despite compaction, that is the writer of the most new keys.
    """
    is_filling = load.forecast.seconds < math.inf or load.facts.is_full
    only_new = load.facts.analysis.new_key_rate and is_filled_by_keys(
        load.facts, load.forecast
    )
    weigh = new_key_rate if only_new else stored_rate
    large = _LARGE_HOURLY_SHARE * (load.facts.quota or math.inf) / HOUR
    rows = (
        row
        for row in with_folders(load.writes, weigh)
        if is_filling
        or row.writes_per_second >= _MANY_WRITES
        or stored_rate(row) >= large
    )
    if (row := max(rows, key=weigh, default=None)) is None:
        return None
    hourly = round(stored_rate(row) * HOUR)
    if 2 * new_key_rate(row) > stored_rate(row):
        text = say(
            "{subject} gains {rate} keys a second, which adds {size} an hour.",
            subject=name_row(row),
            rate=format_rate(row.new_keys_per_second - row.deletes_per_second),
            size=format_bytes(hourly),
        )
        return _Cause(NEW_KEYS, text, row, hourly)
    text = say(
        "{subject} is written {rate} times a second, which adds {size} an hour.",
        subject=name_row(row),
        rate=format_rate(row.writes_per_second),
        size=format_bytes(hourly),
    )
    return _Cause(FREQUENT_WRITES, text, row, hourly)


def _find_leases(result: AnalysisResult, load: Load) -> _Cause | None:
    """Return very many leases, or long ones that are many or hold many keys."""
    snapshot = result.snapshot if load.has_snapshot else None
    count = snapshot.leases if snapshot else 0
    count = count if result.leases is None else result.leases
    is_many = count >= _MANY_LEASES * (
        _KUBERNETES_FACTOR if load.facts.is_kubernetes else 1
    )
    leases = say_count(count, "{count} lease", "{count} leases", count=f"{count:,}")
    top = max(load.history, key=attrgetter("leased_keys"), default=_NO_ROW)
    # The snapshot tells about these leases only if it has about as many.
    if not (snapshot and count and count / 2 <= snapshot.leases <= 2 * count):
        text = say("The cluster has {leases}.", leases=leases)
        return _Cause(MANY_LEASES, text) if is_many else None
    is_long = snapshot.longest_lease_seconds >= _LONG_LEASE
    if not (is_many or (is_long and max(count, top.leased_keys) >= _MANY_LONG_LEASES)):
        return None
    text = say(
        "The cluster has {leases}, with a TTL of up to {duration}.",
        leases=leases,
        duration=describe_duration(snapshot.longest_lease_seconds),
    )
    if not top.leased_keys:
        return _Cause(MANY_LEASES, text)
    keys = count_keys(top.leased_keys)
    held = say("Leases hold {keys} in {subject}.", keys=keys, subject=name_row(top))
    leased_bytes = top.current_bytes * top.leased_keys / max(top.keys, 1)
    return _Cause(MANY_LEASES, join_sentences(text, held), top, leased_bytes)


def _is_leased(cause: _Cause | None, leases: _Cause) -> bool:
    """Return whether leases hold most of the keys that fill the database."""
    row = leases.row
    if not (cause and isinstance(row, HistoryRow) and row.prefix == cause.row.prefix):
        return False
    return cause.code in {CURRENT_KEYS, NEW_KEYS} and 2 * row.leased_keys > row.keys


def _find_watchers(result: AnalysisResult, load: Load) -> Finding | None:
    watchers, slow = result.watchers or 0, result.slow_watchers or 0
    code, text, advice = SLOW_WATCHERS, NOTHING, NOTHING
    if watchers >= _MANY_WATCHERS * (
        _KUBERNETES_FACTOR if load.facts.is_kubernetes else 1
    ):
        text = say("The cluster has {count} watchers.", count=f"{watchers:,}")
        advice = say(
            "If your clients do not need that many, find the one that never cancels "
            "its watches: the number drops when it restarts."
        )
        code = MANY_WATCHERS
    if slow >= _MANY_SLOW_WATCHERS:
        text = join_sentences(
            text, say("{count} watchers are behind.", count=f"{slow:,}")
        )
        faster = say("Slow clients must read their events faster, or watch fewer keys.")
        advice = join_sentences(advice, faster)
    cure = Cure(kind=CureKind.CLIENT, message=advice)
    return Finding(code=code, message=text, cures=(cure,)) if text else None


def _calm(result: AnalysisResult, load: Load) -> Finding:
    if not load.has_snapshot and any(gap.part == "writes" for gap in result.gaps):
        text = say("The cause is unknown: too little could be measured.")
        return Finding(code=CAUSE_UNKNOWN, message=text)
    if not load.has_snapshot:
        text = say(
            "Nothing stands out, but only a new snapshot can show what is stored."
        )
        return Finding(code=CAUSE_UNKNOWN, message=text)
    top = max(
        load.history, key=lambda row: (bool(row.prefix), row.bytes), default=_NO_ROW
    )
    text = say(
        "Nothing stands out. The largest part is {subject}, with {keys}.",
        subject=name_row(top),
        keys=count_keys(top.keys),
    )
    if not top.prefix:
        text = say("Nothing stands out among {keys}.", keys=count_keys(top.keys))
    return Finding(code=NOTHING_STANDS_OUT, message=text, prefix=top.prefix)


def _get_client_advice(cause: _Cause, load: Load) -> Iterator[Text]:
    if cause.code == MANY_LEASES:
        yield _REVOKE_LEASES
        return
    if cause.code in {OLD_REVISIONS, FREQUENT_WRITES} and load.facts.is_kubernetes:
        yield say(
            "Find the client or controller that writes {subject}. etcd needs no "
            "auto-compaction: kube-apiserver compacts every 5 minutes, unless its "
            "--etcd-compaction-interval differs.",
            subject=name_row(cause.row),
        )
    # The new keys in one sample may be a burst, which needs no cure.
    is_steady = load.is_short or load.facts.growth.is_steady
    has_keys = cause.code == CURRENT_KEYS or (cause.code == NEW_KEYS and is_steady)
    row = cause.row if has_keys else None
    sample = load.facts.analysis
    if load.is_short and sample.new_key_rate > MIN_NEW_SHARE * sample.rate:
        row = row or max(with_folders(load.writes, new_key_rate), key=new_key_rate)
    if row:
        text = say(
            "No compaction setting removes current keys. The client that writes "
            "{subject} must delete those that it no longer needs, or store less.",
            subject=name_row(row),
        )
        yield join_sentences(text, AFTER_DELETES)
