"""Argument types for durations on the command line."""

from argparse import ArgumentTypeError
from collections.abc import Callable

from django.utils.translation import gettext as _

from clusters.core.quantities import (
    DAY,
    MILLISECOND,
    SECOND,
    duration_error,
    parse_duration,
)
from clusters.queries.texts import translate

NEVER = "never"


def interval(unit: int) -> Callable[[str], int | str]:
    """Return an argparse type for a number of `unit`, a duration or `never`."""

    def number_or_never(text: str) -> int | str:
        if text.strip().lower() == NEVER:
            return NEVER
        if (count := parse_duration(text, unit)) is None:
            hint = _("`never` turns it off.")
            message = f"{translate(duration_error(unit))} {hint}"
            raise ArgumentTypeError(message)
        return count

    return number_or_never


def days(text: str) -> int:
    if (count := parse_duration(text, DAY)) is None:
        raise ArgumentTypeError(translate(duration_error(DAY)))
    return count


def whole_seconds(text: str) -> int:
    if (count := parse_duration(text, SECOND)) is None:
        raise ArgumentTypeError(_("Use seconds, or a duration such as 5m."))
    return count


def seconds(text: str) -> float:
    try:
        return float(text)
    except ValueError as error:
        if (count := parse_duration(text, MILLISECOND)) is None:
            raise ArgumentTypeError(
                _("Use seconds, or a duration such as 5m.")
            ) from error
        return count / SECOND
