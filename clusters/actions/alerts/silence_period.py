"""Parse and validate the period of a silence."""

from contextlib import suppress
from datetime import UTC, datetime, timedelta

from clusters.core.alerts.rule_settings import parse_seconds
from clusters.core.errors import Problem, SpecError
from clusters.core.quantities import parse_integer
from clusters.core.text import Text, say
from clusters.queries.times import TimeError, read_time

MAX_DAYS = 365

_LIMIT = timedelta(days=MAX_DAYS)


def parse_period(
    now: datetime, *, starts_at: str, ends_at: str, duration: int | str
) -> tuple[datetime, datetime]:
    """Return the start and end. A start that is empty or past is `now`.

    `duration` is seconds, or text with a unit. Raises SpecError.
    """
    start = max(now, parse_time("starts_at", starts_at)) if starts_at else now
    if start - now > _LIMIT:
        text = say("A silence must start within {days} days.", days=MAX_DAYS)
        raise _error("starts_at", text)
    if (duration == "") == (ends_at == ""):
        raise _error("duration", say("Give either a duration or an end time."))
    if not ends_at:
        return start, start + _parse_duration(duration)
    end = parse_time("ends_at", ends_at)
    if starts_at:
        _check_zones(now, {"starts_at": starts_at, "ends_at": ends_at})
    if end <= start:
        text = say("The end must be after {time} UTC.", time=f"{start:%Y-%m-%d %H:%M}")
        raise _error("ends_at", text)
    if end - start > _LIMIT:
        text = say("A silence lasts at most {days} days.", days=MAX_DAYS)
        raise _error("ends_at", text)
    return start, end


def _check_zones(now: datetime, texts: dict[str, str]) -> None:
    """Refuse a time without a zone if the other one is not in UTC."""
    # Programs may rely on UTC as the default for ISO 8601.
    with suppress(ValueError):
        for text in texts.values():
            datetime.fromisoformat(text.upper().strip().removesuffix("UTC").strip())
        return
    times = (read_time(text, now, is_upcoming=True) for text in texts.values())
    if not any(time.local.utcoffset() for time in times):
        return
    for field, text in texts.items():
        try:
            read_time(text, now, zone="", is_upcoming=True)
        except TimeError as error:
            hint = say("Give the time zone in both the start and the end.")
            raise _error(field, hint) from error


def _parse_duration(duration: int | str) -> timedelta:
    # Whoever types "2" means hours or days, and would get a silence of two seconds.
    if isinstance(duration, str) and parse_integer(duration) is not None:
        text = say("Give the duration a unit, such as 30 min, 2h or 7d.")
        raise _error("duration", text)
    seconds = parse_seconds(duration)
    if seconds is None or not 0 < seconds <= _LIMIT.total_seconds():
        text = say(
            "Use a duration of at most {days} days, such as 30 min, 2h or 7d.",
            days=MAX_DAYS,
        )
        raise _error("duration", text)
    return timedelta(seconds=seconds)


def parse_time(field: str, text: str) -> datetime:
    """Parse a time with its date, which is in UTC unless it has a zone."""
    try:
        return read_time(text, datetime.now(UTC), is_upcoming=True).start
    except TimeError as error:
        hint = say(
            "Use a time such as 2030-01-31 18:00 (UTC) or 2030-01-31T18:00+08:00."
        )
        raise _error(field, error.reason or hint) from error


def _error(field: str, text: Text) -> SpecError:
    return SpecError([Problem(field=field, code="invalid_period", text=text)])
