"""The names, numbers and durations in the messages of a finding."""

from clusters.core.analysis.results import Row
from clusters.core.text import Text, say, say_count

_MAX_PREFIX_LENGTH = 120
_MINUTE, _HOUR, _DAY = 60, 3600, 86_400


def name_row(row: Row) -> Text | str:
    if not row.prefix:
        return say("the rest of the keyspace")
    prefix = row.prefix
    if len(prefix) > _MAX_PREFIX_LENGTH:
        prefix = f"{prefix[:_MAX_PREFIX_LENGTH]}…"
    if not row.resource:
        return prefix
    objects: Text | str = row.resource
    if row.namespace:
        objects = say(
            "{resource} in the namespace {name}", resource=objects, name=row.namespace
        )
    return say("{prefix} ({objects})", prefix=prefix, objects=objects)


def count_keys(count: int) -> Text:
    return say_count(count, "{count} key", "{count} keys", count=f"{count:,}")


def format_rate(rate: float) -> str:
    """Round to a whole number, or to two digits if that is more exact."""
    whole = f"{rate:,.0f}"
    return whole if len(whole) > 1 else f"{rate:#.2g}"


def describe_duration(seconds: float) -> Text:
    """Round to the largest unit of which there are at least two."""
    if seconds >= 2 * _DAY:
        return say("{count} days", count=f"{seconds / _DAY:,.0f}")
    if seconds >= 2 * _HOUR:
        return say("{count} hours", count=round(seconds / _HOUR))
    if seconds >= 2 * _MINUTE:
        return say("{count} minutes", count=round(seconds / _MINUTE))
    return say("{count} seconds", count=max(round(seconds), 2))
