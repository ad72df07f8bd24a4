"""Name the main cause of what fills or loads a cluster."""

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace
from operator import attrgetter

from clusters.core.advice.forecast import MIN_NEW_SHARE
from clusters.core.advice.load import (
    MANY_LEASES,
    MANY_WATCHERS,
    SLOW_WATCHERS,
    LoadFacts,
    judge_load,
)
from clusters.core.advice.space_facts import LeaseEvidence, SpaceFacts
from clusters.core.advice.space_remedies import AFTER_DELETES, is_filled_by_keys
from clusters.core.advice.space_risks import MIN_RECLAIMABLE, MIN_RECLAIMABLE_OF_QUOTA
from clusters.core.analysis.measurements import (
    Load,
    get_load,
    new_key_rate,
    stored_rate,
)
from clusters.core.analysis.prefixes import with_folders
from clusters.core.analysis.results import (
    AnalysisFinding,
    AnalysisResult,
    Cure,
    CureKind,
    HistoryRow,
    Row,
    RowKind,
)
from clusters.core.analysis.wording import count_keys, name_row
from clusters.core.health.growth import HOUR
from clusters.core.quantities import format_bytes, format_rate
from clusters.core.text import NOTHING, Text, join_sentences, say

OLD_REVISIONS, CURRENT_KEYS, FREE_PAGES = "old_revisions", "current_keys", "free_pages"
FREQUENT_WRITES, NEW_KEYS = "frequent_writes", "new_keys"
CAUSE_UNKNOWN = "cause_unknown"
NOTHING_STANDS_OUT = "nothing_stands_out"
_FROM_WRITES = (FREQUENT_WRITES, NEW_KEYS)
_SAME_CAUSE = {(FREQUENT_WRITES, OLD_REVISIONS), (NEW_KEYS, CURRENT_KEYS)}

_MANY_KEYS, _MANY_WRITES = 100_000, 5
_MIN_LEASED_SHARE = 0.1
# Rare writes are named too if they add this share of the quota in an hour.
_LARGE_HOURLY_SHARE = 0.25
_NOT_SCRAPED = LoadFacts()
_NO_ROW = HistoryRow(kind=RowKind.OTHER_KEYS, bytes=0)


@dataclass(frozen=True, slots=True)
class _Cause:
    """What takes space; `bytes` is what it has, or what it writes in an hour."""

    code: str
    message: Text
    row: Row = _NO_ROW
    bytes: float = 0
    advice: Text = NOTHING


def find_cause(
    result: AnalysisResult, facts: SpaceFacts, scraped: LoadFacts = _NOT_SCRAPED
) -> AnalysisResult:
    """Set the finding and the evidence. Viewers see both, so slow requests are unused.

    The priority is: a shortage of space, leases, stored data, watchers, and harmless
    writes. Watchers are also added to any finding that precedes them.
    """
    load = get_load(result, facts)
    clients = _with_measurements(scraped, result, load)
    is_urgent = load.is_short
    evidence = replace(load.facts.analysis, leases=clients.stored)
    cause, leases = _find_space_cause(result, load), _select_leases(clients, load)
    if leases and (not is_urgent or _is_leased(cause, leases)):
        cause = leases
    finding = watchers = _select_watchers(clients)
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
) -> AnalysisFinding:
    """Add leases that may hold a notable share: no other cure removes their keys."""
    text, advice = cause.message, _get_client_advice(cause, load)
    cures = [Cure(kind=CureKind.CLIENT, message=message) for message in advice]
    may_be_leased = cause.code == NEW_KEYS and not load.has_snapshot
    least = -1 if may_be_leased else _MIN_LEASED_SHARE * load.facts.size
    if leases and leases is not cause and leases.bytes > least:
        text = join_sentences(text, leases.message)
        cures.append(Cure(kind=CureKind.CLIENT, message=leases.advice))
    if result.size is None and result.write_period is None:
        text = say("No member answered. In the last snapshot: {cause}", cause=text)
    return AnalysisFinding(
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
        "average, including partly filled pages.",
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


def _with_measurements(
    scraped: LoadFacts, result: AnalysisResult, load: Load
) -> LoadFacts:
    stored = LeaseEvidence()
    if load.has_snapshot and result.snapshot:
        stored = LeaseEvidence(
            count=result.snapshot.leases,
            longest_seconds=result.snapshot.longest_lease_seconds,
            keys=max((row.leased_keys for row in load.history), default=0),
        )
    return replace(
        scraped,
        leases=stored.count if result.leases is None else result.leases,
        stored=stored,
        watchers=result.watchers,
        slow_watchers=result.slow_watchers,
        is_kubernetes=load.facts.is_kubernetes,
    )


def _select_leases(clients: LoadFacts, load: Load) -> _Cause | None:
    """Return the finding about leases, with the keys that they hold."""
    if (found := judge_load(clients).get(MANY_LEASES)) is None:
        return None
    if not (clients.stored.keys and clients.stored.describes(clients.leases or 0)):
        return _Cause(MANY_LEASES, found.text, advice=found.advice)
    top = max(load.history, key=attrgetter("leased_keys"))
    keys = count_keys(top.leased_keys)
    held = say("Leases hold {keys} in {subject}.", keys=keys, subject=name_row(top))
    leased_bytes = top.current_bytes * top.leased_keys / max(top.keys, 1)
    text = join_sentences(found.text, held)
    return _Cause(MANY_LEASES, text, top, leased_bytes, found.advice)


def _is_leased(cause: _Cause | None, leases: _Cause) -> bool:
    """Return whether leases hold most of the keys that fill the database."""
    row = leases.row
    if not (cause and isinstance(row, HistoryRow) and row.prefix == cause.row.prefix):
        return False
    return cause.code in {CURRENT_KEYS, NEW_KEYS} and 2 * row.leased_keys > row.keys


def _select_watchers(clients: LoadFacts) -> AnalysisFinding | None:
    judged = judge_load(clients)
    found = [judged[c] for c in (MANY_WATCHERS, SLOW_WATCHERS) if c in judged]
    if not found:
        return None
    cure = Cure(
        kind=CureKind.CLIENT, message=join_sentences(*(f.advice for f in found))
    )
    text = join_sentences(*(one.text for one in found))
    return AnalysisFinding(code=found[0].code, message=text, cures=(cure,))


def _calm(result: AnalysisResult, load: Load) -> AnalysisFinding:
    if not load.has_snapshot:
        text = say(
            "Nothing stands out, but only a new snapshot can show what is stored."
        )
        if any(gap.part == "writes" for gap in result.gaps):
            text = say("The cause is unknown: too little could be measured.")
        return AnalysisFinding(code=CAUSE_UNKNOWN, message=text)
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
    return AnalysisFinding(code=NOTHING_STANDS_OUT, message=text, prefix=top.prefix)


def _get_client_advice(cause: _Cause, load: Load) -> Iterator[Text]:
    if cause.code == MANY_LEASES:
        yield cause.advice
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
