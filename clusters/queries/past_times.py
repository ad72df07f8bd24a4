"""Validate the past time of a restore, or of a search in the change log."""

from datetime import datetime, timedelta

from clusters.core.clock import format_time
from clusters.core.errors import field_error
from clusters.core.quantities import parse_integer
from clusters.core.text import Text, say
from clusters.queries.times import TimeError, WrittenTime, read_time, read_unix_time

_INVALID = say("Use a time such as 14:05Z, 2030-01-31 14:05:30+08:00 or 10m ago.")


def parse_past_time(
    field: str, text: str, now: datetime, zone: str = "", *, allows_future: bool = False
) -> datetime:
    """Return the time in UTC; raise SpecError unless it is unambiguous and past.

    `zone`, such as UTC+8, applies if the text has none. Without a date, it means today.
    """
    try:
        written = read_time(text, now, zone)
    except TimeError as error:
        raise field_error(field, error.code, error.reason or _INVALID) from error
    if written.is_whole_day:
        message = say(
            "Add the time of day, as in {date} 14:05Z.", date=str(written.local.date())
        )
        raise field_error(field, "time_invalid", message)
    if written.start > now and not allows_future:
        raise field_error(field, "time_in_future", _describe_future(written, now))
    return written.start


def parse_restore_time(text: str, now: datetime, zone: str = "") -> datetime:
    """Parse the field `at`, whose alternative is a revision."""
    number = parse_integer(text) or 0
    if number > 0 and not read_unix_time(text, now):
        message = say(
            "{number} is not a time such as 14:05Z or 10m ago. If it is a revision, "
            "use --at-revision {number} or the revision field.",
            number=str(number),
        )
        raise field_error("at", "time_invalid", message)
    return parse_past_time("at", text, now, zone)


def _describe_future(written: WrittenTime, now: datetime) -> Text:
    when, current = format_time(written.start.timestamp()), format_time(now.timestamp())
    if written.has_date:
        return say(
            "{when} UTC is in the future. It is now {now} UTC.", when=when, now=current
        )
    return say(
        "{when} UTC is in the future. It is now {now} UTC. For yesterday, add the "
        "date: {yesterday}.",
        when=when,
        now=current,
        yesterday=(written.local - timedelta(days=1)).isoformat(),
    )
