"""The names and numbers in the messages of a finding."""

from clusters.core.analysis.results import Row
from clusters.core.text import Text, say, say_count

_MAX_PREFIX_LENGTH = 120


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
