"""Parse a past time as people type it."""

import re
from datetime import UTC, datetime, time, timedelta, timezone, tzinfo

from clusters.core.clock import format_time
from clusters.core.errors import field_error
from clusters.core.quantities import SECOND, normalize, parse_duration, parse_integer
from clusters.core.text import say

_MAX_LENGTH = 60
_OFFSET = r"(?:UTC|GMT|Z)? ?(?:([+-])(\d\d?)(?::?([0-5]\d))?)?"
_TIME = re.compile(
    r"(?:(?P<day>\d{4}-\d\d-\d\d)[T ])?(?P<clock>\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?)"
    rf" ?(?P<zone>{_OFFSET})",
    re.ASCII,
)
_INVALID = say("Use a time such as 14:05Z, 2030-01-31 14:05:30+08:00 or 10m ago.")


def parse_past_time(
    field: str, text: str, now: datetime, zone: str = "", *, allows_future: bool = False
) -> datetime:
    """Return the time in UTC; raise SpecError unless it is unambiguous and past.

    `zone`, such as UTC+8, applies if the text has none. Without a date, it means today.
    """
    text = normalize(text) if len(text) <= _MAX_LENGTH else ""
    try:
        moment = _parse_age(text, now) or _parse_time(field, text.upper(), now, zone)
    except (ValueError, OverflowError):
        moment = None
    if moment is None:
        raise field_error(field, "time_invalid", _INVALID)
    if moment > now and not allows_future:
        message = say(
            "{when} UTC is in the future. It is now {now} UTC.",
            when=format_time(moment.timestamp()),
            now=format_time(now.timestamp()),
        )
        raise field_error(field, "time_in_future", message)
    return moment


def _parse_age(text: str, now: datetime) -> datetime | None:
    age = re.sub(r"^-| ?ago$", "", text, flags=re.IGNORECASE)
    # A bare number may be meant as a revision, a Unix time or a time of day.
    seconds = parse_duration(age, SECOND) if parse_integer(age) is None else None
    return None if seconds is None else now - timedelta(seconds=seconds)


def _parse_time(field: str, text: str, now: datetime, zone: str) -> datetime | None:
    if not (found := _TIME.fullmatch(text)):
        return None
    if not (offset := _parse_zone(found["zone"] or zone)):
        message = say(
            "Add the time zone: {time}Z for UTC, or an offset as in {time}+08:00.",
            time=text,
        )
        raise field_error(field, "time_without_zone", message)
    hour, _, rest = found["clock"].partition(":")
    clock = time.fromisoformat(f"{hour:0>2}:{rest}")
    day = (
        datetime.fromisoformat(found["day"]) if found["day"] else now.astimezone(offset)
    )
    return datetime.combine(day.date(), clock, offset).astimezone(UTC)


def _parse_zone(text: str) -> tzinfo | None:
    if not (found := text and re.fullmatch(_OFFSET, text, re.ASCII)):
        return None
    sign, hours, minutes = found.groups("0")
    offset = timedelta(hours=int(hours), minutes=int(minutes))
    return timezone(-offset if sign == "-" else offset)
