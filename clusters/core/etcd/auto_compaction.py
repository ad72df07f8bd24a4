"""The auto-compaction retention: a duration or a revision count.

Source: parseCompactionRetention in etcd's server/embed/etcd.go, and its v3compactor.
"""

import math
import re
from collections.abc import Iterator, Mapping

from clusters.core.errors import Problem, advisory_problem, warning_problem
from clusters.core.text import Text, say, say_count

_FIELD = "options.auto_compaction_retention"
_NUMBER = re.compile(r"[0-9]{1,18}")
_DURATION = re.compile(r"([0-9]{1,9}(\.[0-9]{1,9})?[hms]){1,3}")
_PART = re.compile(r"([0-9.]+)([hms])")
_SECONDS = {"h": 3600, "m": 60, "s": 1}
# Far less than the 292 years at which etcd's hours overflow and history is lost.
_MAX_HOURS = 10 * 365 * 24
_REVISION_MODE_INTERVAL = 300
NO_COMPACTION = advisory_problem(
    "options",
    "no_auto_compaction",
    say(
        "Auto-compaction is off: old revisions fill the database unless a client such "
        "as Kubernetes compacts them. Set auto_compaction_retention, for example to 1h."
    ),
)


def retention_format_error(value: object) -> Text | None:
    """Return an error unless the value is a duration or a number."""
    seconds = _seconds(value)
    is_time = seconds is not None and (seconds == 0 or seconds >= 1)
    if _is_number(value) or is_time:
        return None
    return say("Use a duration such as 1h or 30m, or a number.")


def retention_problems(values: Mapping[str, object]) -> Iterator[Problem]:
    """Validate the retention against the compaction mode.

    In revision mode, etcd would read a duration's nanoseconds as the revision count. In
    periodic mode, it reads a bare number as hours.
    """
    value = values.get("auto_compaction_retention", "0")
    seconds = _seconds(value)
    if values.get("auto_compaction_mode") == "revision":
        if seconds is not None:
            text = say("In the mode revision, set the number of revisions to keep.")
            yield Problem(field=_FIELD, code="retention_not_a_number", text=text)
        return
    if _is_number(value):
        seconds = float(str(value)) * _SECONDS["h"]
    if seconds is not None and seconds > _MAX_HOURS * _SECONDS["h"]:
        text = say(
            "This would keep {hours} hours of history. The maximum is {most} hours "
            "(ten years). To keep a number of revisions instead, choose the mode "
            "revision.",
            hours=int(seconds / _SECONDS["h"]),
            most=_MAX_HOURS,
        )
        yield Problem(field=_FIELD, code="retention_too_long", text=text)


def compaction_warnings(
    before: Mapping[str, object], after: Mapping[str, object]
) -> Iterator[Problem]:
    """Warn if a change ends auto-compaction, or gives its retention another unit."""
    value = after.get("auto_compaction_retention", "0")
    if not auto_compacts(before) or retention_format_error(value):
        return
    modes = {each.get("auto_compaction_mode", "periodic") for each in (before, after)}
    is_kept = str(value) == str(before["auto_compaction_retention"])
    if not auto_compacts(after):
        yield NO_COMPACTION
    elif modes == {"periodic", "revision"} and is_kept and _is_number(value):
        text = say(
            "The retention changes its meaning: {count} hours in the mode periodic, "
            "but {count} revisions in the mode revision. Set auto_compaction_retention "
            "for the new mode.",
            count=str(value),
        )
        yield warning_problem("options", "retention_unit_changes", text)


def auto_compacts(options: Mapping[str, object]) -> bool:
    """Return whether auto-compaction is on; a retention of zero disables it."""
    value = options.get("auto_compaction_retention", "0")
    return bool(int(str(value)) if _is_number(value) else _seconds(value))


def describe_retention(options: Mapping[str, object]) -> Text:
    """Return the retention with its unit, which for a bare number is the mode's."""
    value = str(options.get("auto_compaction_retention", "0"))
    if not _is_number(value) or not int(value):
        return say("{value}", value=value)
    if options.get("auto_compaction_mode") == "revision":
        return say_count(int(value), "{count} revision", "{count} revisions")
    return say_count(int(value), "{count} hour", "{count} hours")


def kept_seconds(options: Mapping[str, object], writes_per_second: float) -> float:
    """Return the age of the oldest revision just before an auto-compaction.

    The periodic mode runs once per retention, at least hourly. Both its timer and the
    revision that it chooses may be late by a tenth of that interval.
    """
    if not auto_compacts(options):
        return math.inf
    value = options["auto_compaction_retention"]
    if options.get("auto_compaction_mode") == "revision":
        age = int(str(value)) / writes_per_second if writes_per_second else 0
        return age + _REVISION_MODE_INTERVAL
    retention = _seconds(value) or int(str(value)) * _SECONDS["h"]
    return retention + 1.2 * min(retention, _SECONDS["h"])


def _is_number(value: object) -> bool:
    return type(value) in {int, str} and bool(_NUMBER.fullmatch(str(value)))


def _seconds(value: object) -> float | None:
    """Return the seconds in a duration such as `1.5h` or `1h30m`, or None."""
    if not (isinstance(value, str) and _DURATION.fullmatch(value)):
        return None
    return sum(float(n) * _SECONDS[unit] for n, unit in _PART.findall(value))
