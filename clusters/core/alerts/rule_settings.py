"""Parse and validate the settings that users give a rule."""

import re
from collections.abc import Iterator, Mapping

from clusters.core.alerts.rules import RULES, Rule, RuleName, Threshold, Unit
from clusters.core.errors import NotFoundError, Problem, SpecError
from clusters.core.quantities import (
    DAY,
    HOUR,
    MILLISECOND,
    MINUTE,
    SECOND,
    describe_missing_unit,
    normalize,
    parse_duration,
)
from clusters.core.text import Text, say

# A number in the setting's unit, text with a unit, or None for the default.
Setting = float | str | None

MAX_SECONDS = 30 * DAY // SECOND
MIN_SECONDS = {"hold_seconds": 0, "repeat_seconds": 5}

_NUMBER = re.compile(r"[0-9]{1,9}(?:\.[0-9]{1,9})?")
_TIME_UNITS = {Unit.MILLISECONDS: MILLISECOND, Unit.HOURS: HOUR, Unit.DAYS: DAY}
_SYMBOLS = {
    Unit.PERCENT: "%",
    Unit.MILLISECONDS: " ms",
    Unit.HOURS: " h",
    Unit.DAYS: " d",
    Unit.COUNT: "",
}


def find_rule(name: str) -> Rule:
    """Return a built-in rule. Case, hyphens and spaces in its name do not matter."""
    key = re.sub(r"[ -]", "_", normalize(name).lower())
    if key not in RULES:
        text = say(
            "There is no alert rule {name}. Choose from: {names}.",
            name=name[:60],
            names=", ".join(RULES),
        )
        raise NotFoundError(text, code="no_such_alert_rule")
    return RULES[RuleName(key)]


def parse_settings(
    rule: Rule, given: Mapping[str, Setting], *, needs_units: bool = False
) -> dict[str, float | None]:
    """Convert a threshold, hold time and repeat interval to numbers in their units.

    A value that equals the default becomes None. Raises SpecError.
    """
    parsed = {
        field: None if value is None else _parse(rule, field, value)
        for field, value in given.items()
    }
    if needs_units:
        parsed |= {problem.field: problem for problem in _missing_units(rule, given)}
    if problems := [each for each in parsed.values() if isinstance(each, Problem)]:
        raise SpecError(problems)
    return {name: v for name, v in parsed.items() if not isinstance(v, Problem)}


def parse_seconds(value: float | str) -> int | None:
    """Return whole seconds from a number or from a duration such as `10 min`."""
    if isinstance(value, str):
        return parse_duration(value, SECOND)
    return value if isinstance(value, int) else None


def format_seconds(seconds: int) -> str:
    """Format a duration exactly, so that `parse_seconds` reads it back."""
    for unit, symbol in ((DAY, "d"), (HOUR, "h"), (MINUTE, "min")):
        if seconds and seconds * SECOND % unit == 0:
            return f"{seconds * SECOND // unit} {symbol}"
    return f"{seconds} s"


def format_threshold(value: float, unit: Unit) -> str:
    return f"{value:.10g}{_SYMBOLS[unit]}"


def _missing_units(rule: Rule, given: Mapping[str, Setting]) -> Iterator[Problem]:
    unit = rule.threshold.unit if rule.threshold else Unit.COUNT
    for field, value in given.items():
        if field != "threshold":
            code, hint = "invalid_duration", describe_missing_unit(str(value))
        elif unit in _TIME_UNITS:
            code = "invalid_threshold"
            hint = describe_missing_unit(str(value), _SYMBOLS[unit].strip())
        else:
            continue
        if hint:
            yield Problem(field=field, code=code, text=hint)


def _parse(rule: Rule, field: str, value: float | str) -> float | Problem | None:
    if field == "threshold":
        return _parse_threshold(rule, value)
    seconds, minimum = parse_seconds(value), MIN_SECONDS[field]
    if seconds is None or not minimum <= seconds <= MAX_SECONDS:
        text = say(
            "Use a duration from {minimum} to {maximum}, such as 90s, 10 min or 2h.",
            minimum=format_seconds(minimum),
            maximum=format_seconds(MAX_SECONDS),
        )
        return Problem(field=field, code="invalid_duration", text=text)
    return None if seconds == getattr(rule, field) else seconds


def _parse_threshold(rule: Rule, value: float | str) -> float | Problem | None:
    default = rule.threshold
    if default is None:
        text = say("The rule {name} has no threshold.", name=rule.name)
        return Problem(field="threshold", code="invalid_threshold", text=text)
    number = _read_number(value, default.unit) if isinstance(value, str) else value
    if (
        number is None
        or not default.minimum <= number <= default.maximum
        or (default.unit == Unit.COUNT and number % 1)
    ):
        return Problem(field="threshold", code="invalid_threshold", text=_hint(default))
    return None if number == default.value else number


def _read_number(text: str, unit: Unit) -> float | None:
    text = normalize(text)
    if unit == Unit.PERCENT:
        text = text.removesuffix("%").strip()
    if _NUMBER.fullmatch(text):
        return float(text)
    if unit in _TIME_UNITS and (duration := parse_duration(text, MILLISECOND)):
        return duration / _TIME_UNITS[unit]
    return None


def _hint(threshold: Threshold) -> Text:
    minimum = format_threshold(threshold.minimum, threshold.unit)
    maximum = format_threshold(threshold.maximum, threshold.unit)
    if threshold.unit == Unit.COUNT:
        return say(
            "Use a whole number from {minimum} to {maximum}.",
            minimum=minimum,
            maximum=maximum,
        )
    return say(
        "Use a value from {minimum} to {maximum}.", minimum=minimum, maximum=maximum
    )
