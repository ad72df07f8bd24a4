"""The remedies for a shortage of space, and the options that fit the measured rate."""

import math
from collections.abc import Iterator, Mapping
from dataclasses import replace

from clusters.core.advice.forecast import MIN_NEW_SHARE, Forecast, estimate_new_keys
from clusters.core.advice.space_facts import SpaceFacts
from clusters.core.cluster_finding import Remedy, RemedyKind, panel_remedy
from clusters.core.command_lookup import to_current_words
from clusters.core.etcd.auto_compaction import kept_seconds
from clusters.core.etcd.options import OPTIONS
from clusters.core.etcd.topology import failures_survived
from clusters.core.health.space import (
    CRITICAL_SHARE,
    DEFAULT_QUOTA,
    NEARLY_FULL,
    NOTABLE_SHARE,
)
from clusters.core.health.space_commands import SpaceCommands
from clusters.core.health.write_blockers import larger_quota
from clusters.core.quantities import describe_duration, format_bytes
from clusters.core.text import NOTHING, Text, join_sentences, say

QUOTA, RETENTION = "quota_backend_bytes", "auto_compaction_retention"
# The revision mode is never advised: it runs only every 5 minutes.
_RETENTIONS = ("1h", "30m", "15m", "10m", "5m")
_LAST_RESORTS = ("2m", "1m", "30s", "10s")
# For bursts, and for pages that are partly filled or not yet released.
_MARGIN = 1.5
# A larger quota should hold a client's new keys for this long.
_TIME_TO_FIX_CLIENT = 86_400
# Compacting or defragmenting must be able to free this share of the quota.
_MIN_GAIN = 0.05
AFTER_DELETES = say(
    "Deleting takes space too: do it in batches, and compact and defragment after each."
)
DELETE_KEYS = Remedy(
    key="delete_keys",
    kind=RemedyKind.CLIENT,
    text=join_sentences(
        say(
            "No compaction setting removes current keys. The client must delete those "
            "that it no longer needs, or store less."
        ),
        AFTER_DELETES,
    ),
)
_CORRUPTION_FIRST = Remedy(
    key="corruption_first",
    text=say(
        "Resolve the CORRUPT alarm first, and then free space. Until then, etcd "
        "refuses to compact, and etcdctl cannot disarm one alarm without the other."
    ),
)


def choose_remedies(facts: SpaceFacts, forecast: Forecast) -> Iterator[Remedy]:
    """Yield what the panel or the operator can do, then what clients must."""
    if facts.has_both_alarms:
        yield _CORRUPTION_FIRST
        return
    options, fits = _fit_options(facts, forecast)
    is_growing = forecast.seconds < math.inf or facts.is_full
    peak = facts.in_use + (
        forecast.old_rate and forecast.old_rate * facts.history_seconds
    )
    if facts.has_only_alarm:
        yield _maintain(facts, RemedyKind.CLEAR_ALARMS, say("Disarm the alarm."))
        return
    if facts.has_member_down and not facts.is_managed:
        yield Remedy(
            key="bring_back_members",
            text=say(
                "Bring back all members first, if that is quick. Otherwise go on "
                "without the missing one. If it cannot come back, replace it after you "
                "have freed the space. Once it or its replacement runs, defragment "
                "that too, and disarm any new alarm."
            ),
        )
    elif facts.has_member_down:
        yield Remedy(
            text=say("Bring back all members first: freeing space needs them.")
        )
    if peak < NOTABLE_SHARE * min(facts.quota or 0, facts.size) and not is_growing:
        yield defragment(facts)
        return
    has_keys = is_filled_by_keys(facts, forecast)
    yield from _make_room(facts, forecast, options)
    if has_keys or forecast.lasting > MIN_NEW_SHARE * forecast.rise.rate:
        yield DELETE_KEYS
    elif not fits:
        text = say(
            "No setting can keep this cluster writable at this rate. Clients must "
            "store less, or write less often."
        )
        yield Remedy(kind=RemedyKind.CLIENT, text=text, key="write_less")
    text = say("Find the keys that fill the database.")
    yield _run(facts, RemedyKind.ANALYZE_CLUSTER, text)


def _make_room(
    facts: SpaceFacts, forecast: Forecast, options: Mapping[str, str]
) -> Iterator[Remedy]:
    if not is_worth_compacting(facts, forecast):
        if forecast.seconds == math.inf and _is_short_by_free_pages(facts):
            yield defragment(facts)
        if quota := options.get(QUOTA):
            then = say("That only helps until it is full too.")
            if forecast.lasting and not forecast.is_burst:
                left = describe_duration((int(quota) - facts.in_use) / forecast.lasting)
                then = say("At this rate, that only buys {duration}.", duration=left)
            yield _set_options(facts, {QUOTA: quota}, then)
    elif facts.is_managed and facts.may_maintain:
        yield fix_space(facts, options)
    else:
        if facts.is_nearly_full or not options:
            text = say("Compact and defragment. This drops all old revisions.")
            yield _maintain(facts, RemedyKind.FREE_SPACE, text)
        if options:
            yield _set_options(facts, options)


def _is_short_by_free_pages(facts: SpaceFacts) -> bool:
    """Return whether defragmenting alone ends the state "nearly full"."""
    quota = facts.quota or 0
    has_gain = facts.size - facts.in_use >= _MIN_GAIN * quota
    is_short = facts.is_nearly_full and not facts.has_alarm
    return is_short and has_gain and facts.in_use < NEARLY_FULL * quota


def is_filled_by_keys(facts: SpaceFacts, forecast: Forecast) -> bool:
    """Return whether current keys, rather than old revisions, take the space."""
    if facts.is_compacted or forecast.lasting > forecast.old_rate:
        return True
    if forecast.lasting and forecast.seconds < math.inf:
        return forecast.seconds > facts.history_seconds
    last, current = facts.growth.last, facts.analysis.current_bytes
    if current is None:  # a writer that has stopped has left its keys
        current = facts.growth.floor
        is_later = last.began > facts.growth.restarted_at and last.keys
        current += (
            round(estimate_new_keys(facts, last) * last.seconds) if is_later else 0
        )
    return forecast.seconds == math.inf and current >= NEARLY_FULL * facts.size


def is_worth_compacting(facts: SpaceFacts, forecast: Forecast) -> bool:
    """Return False if compacting would destroy the history for next to nothing."""
    if facts.has_alarm or facts.is_compacted:
        return not facts.is_compacted
    gain = max(facts.size - facts.growth.floor, facts.analysis.old_bytes)
    has_history = not facts.growth.floor or gain >= _MIN_GAIN * (facts.quota or 0)
    # Beside new keys, old revisions matter only while nothing compacts them.
    is_mixed = forecast.old_rate > MIN_NEW_SHARE * forecast.rise.rate
    is_unbounded = is_mixed and facts.history_seconds == math.inf
    return has_history and (is_unbounded or not is_filled_by_keys(facts, forecast))


def fix_space(facts: SpaceFacts, options: Mapping[str, str]) -> Remedy:
    first = say("Take a snapshot, compact and defragment.")
    text = join_sentences(first, _describe_options(facts, options))
    return _run(facts, RemedyKind.FIX_SPACE, text, options)


def defragment(facts: SpaceFacts) -> Remedy:
    text = say("Defragment the members. Each pauses while its file is rewritten.")
    own = SpaceCommands(defragment=facts.etcdctl.defragment)
    return _maintain(replace(facts, etcdctl=own), RemedyKind.DEFRAGMENT_CLUSTER, text)


def limit_history(facts: SpaceFacts, forecast: Forecast) -> Remedy:
    """Return the remedy for a cluster that has room, but is not compacted."""
    if facts.is_kubernetes:
        text = say("Check that kube-apiserver's --etcd-compaction-interval is not 0.")
        return Remedy(kind=RemedyKind.CLIENT, text=text)
    steady = Forecast() if forecast.is_burst else forecast
    return _set_options(facts, _periodic("1h") | _fit_options(facts, steady)[0])


def _fit_options(facts: SpaceFacts, forecast: Forecast) -> tuple[dict[str, str], bool]:
    """Return the smallest quota with its longest retention, and whether they suffice.

    No retention is ever lengthened, and a burst never shortens one below 5 minutes.
    """
    kept, current = facts.history_seconds, _estimate_current(facts, forecast)
    quotas = list(_list_quotas(facts, forecast))
    new_keys = 0 if forecast.is_burst else forecast.lasting * _TIME_TO_FIX_CLIENT
    # If no rate was ever measured, the history that filled the database gives one.
    rate = forecast.old_rate or (
        facts.analysis.old_bytes / kept if facts.has_alarm else 0
    )

    def fit(room: float, retentions: tuple[str, ...]) -> dict[str, str] | None:
        shorter = () if facts.is_kubernetes else retentions
        choices: list[dict[str, str]] = [{}, *map(_periodic, shorter)]
        for options in choices:
            seconds = kept_seconds(options, 0) if options else kept
            if seconds < math.inf and _MARGIN * rate * seconds <= room:
                return options
        return None

    for quota in quotas:
        raised = {QUOTA: str(quota)} if quota > quotas[0] else {}
        room = NEARLY_FULL * quota - current
        if (found := fit(room - new_keys, _RETENTIONS)) is not None:
            return found | raised, True
    if fit(room, _RETENTIONS) is None:
        room = CRITICAL_SHARE * quotas[-1] - current
    if facts.analysis.current_bytes is None and not is_filled_by_keys(facts, forecast):
        room = max(room, quotas[-1] / 2)  # the estimate is only an upper bound
    found = fit(room, _RETENTIONS + (() if forecast.is_burst else _LAST_RESORTS))
    shortest = _periodic(_RETENTIONS[-1])
    is_needed = found is None and forecast.is_burst and forecast.old_rate
    found = shortest if is_needed and kept > kept_seconds(shortest, 0) else found
    return (found or {}) | raised, found is not None or forecast.is_burst


def _list_quotas(facts: SpaceFacts, forecast: Forecast) -> Iterator[int]:
    """Yield the present quota, and the larger ones that the disks have room for.

    A burst may not recur, so it raises the quota by one step, or up to etcd's default.
    """
    quota = facts.quota or max(DEFAULT_QUOTA, 2 * facts.size)
    limit = math.inf if facts.disk_room is None else facts.size + facts.disk_room
    if forecast.is_burst and forecast.rise.rate:
        limit = min(limit, max(larger_quota(facts.size, quota) or 0, DEFAULT_QUOTA))
    yield quota
    while facts.quota and 0 < (quota := larger_quota(facts.size, quota) or 0) <= limit:
        yield quota


def _estimate_current(facts: SpaceFacts, forecast: Forecast) -> float:
    """Return an upper bound of the size after a compaction."""
    known = facts.analysis.current_bytes
    if facts.is_compacted or forecast.lasting or (known is None and forecast.is_burst):
        return facts.in_use
    if known is not None:
        return known
    rise, growth = forecast.rise, facts.growth
    since = max(rise.began, growth.compacted_at, growth.restarted_at)
    old = forecast.old_rate * max(rise.at - since, 0) if rise.keys is not None else 0
    return max(facts.in_use - old, 0)


def _periodic(retention: str) -> dict[str, str]:
    return {"auto_compaction_mode": "periodic", RETENTION: retention}


def _describe_options(facts: SpaceFacts, options: Mapping[str, str]) -> Text:
    parts = []
    if quota := int(options.get(QUOTA, 0)):
        parts.append(say("Raise the quota to {quota}.", quota=format_bytes(quota)))
    if kept := options.get(RETENTION):
        parts.append(say("Set auto-compaction to keep {time} of history.", time=kept))
    if options and not failures_survived(facts.voters):
        parts.append(say("The cluster stops serving while a member restarts."))
    return join_sentences(*parts)


def _set_options(
    facts: SpaceFacts, options: Mapping[str, str], caveat: Text = NOTHING
) -> Remedy:
    text = join_sentences(_describe_options(facts, options), caveat)
    if facts.is_managed:
        return _run(facts, RemedyKind.SET_OPTIONS, text, options)
    flags = " ".join(f"{OPTIONS[name].flag}={value}" for name, value in options.items())
    how = say("Restart the members one at a time with {flags}.", flags=flags)
    then = (
        say("Then run etcdctl alarm disarm.").or_standalone(
            say("Then disarm the alarm.")
        )
        if facts.has_alarm
        else NOTHING
    )
    return Remedy(
        text=join_sentences(text, how, then),
        goal=text,
        options=options,
        key=RemedyKind.SET_OPTIONS,
    )


def _maintain(facts: SpaceFacts, kind: RemedyKind, text: Text) -> Remedy:
    text = text if kind == RemedyKind.CLEAR_ALARMS else join_sentences(text, facts.risk)
    if facts.may_maintain:
        return _run(facts, kind, text)
    how = NOTHING if facts.is_managed else suggest_maintenance(facts.name, kind)
    return Remedy(
        text=join_sentences(text, how), commands=facts.etcdctl.lines, key=kind
    )


def suggest_maintenance(name: str, kind: RemedyKind) -> Text:
    return say(
        "The panel can do this once you allow maintenance: etcdpanel maintenance "
        "allow {name}, then etcdpanel {command} {name}.",
        name=name,
        command=to_current_words(kind, [name])[0],
    ).or_standalone(NOTHING)


def _run(
    facts: SpaceFacts,
    kind: RemedyKind,
    text: Text,
    options: Mapping[str, str] | None = None,
) -> Remedy:
    words = [f"{name}={value}" for name, value in (options or {}).items()]
    if options == {}:
        remedy = panel_remedy(facts.name, text, kind, "--keep-options")
        return replace(remedy, flags=("keep_options",))
    return replace(panel_remedy(facts.name, text, kind, *words), options=options or {})
