"""A time series chart: its data for charts.js, and a summary of each line as text."""

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from enum import StrEnum

from django.template.defaultfilters import filesizeformat, floatformat
from django.utils.functional import Promise
from django.utils.translation import gettext

Values = Sequence[float | None]

_NO_VALUE = "\N{EN DASH}"


class Unit(StrEnum):
    """The unit of a chart's values. chart_formats.js formats them the same way.

    A `COUNT` is of events, and has a total. A `NUMBER` is of things that exist.
    """

    BYTES = "bytes"
    SECONDS = "seconds"
    RATE = "rate"
    BYTE_RATE = "byte_rate"
    COUNT = "count"
    NUMBER = "number"

    def format_value(self, value: float | None) -> str:
        if value is None:
            return _NO_VALUE
        if self == Unit.BYTES:
            return filesizeformat(value)
        if self == Unit.SECONDS:
            return f"{_format_number(value * 1000)}\N{NO-BREAK SPACE}ms"
        if self in {Unit.RATE, Unit.BYTE_RATE}:
            amount = Unit.NUMBER if self == Unit.RATE else Unit.BYTES
            return gettext("{n}/s").replace("{n}", amount.format_value(value))
        return _format_number(value)


def _format_number(value: float) -> str:
    """Format with at most two decimals, and fewer for more digits before the point."""
    decimals = max(3 - len(str(int(value))), 0)
    while decimals and round(value, decimals) == round(value, decimals - 1):
        decimals -= 1
    return floatformat(value, f"{decimals}g")


@dataclass(frozen=True, kw_only=True, slots=True)
class Line:
    """One line. `style` selects its color and dashes; `latest` is None if outdated."""

    name: str
    style: str
    values: Values
    latest: float | None


@dataclass(frozen=True, kw_only=True, slots=True)
class Limit:
    """A quota or an alert threshold, which has `values` if it changes over time."""

    label: str
    style: str
    value: float
    values: Values | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class LegendRow:
    """A line's formatted summary. `lowest` is the total in a chart of counts."""

    name: str
    style: str
    latest: str
    lowest: str
    highest: str


@dataclass(frozen=True, kw_only=True, slots=True)
class Chart:
    """Lines over the Unix timestamps `times`, drawn from `start` to `end`.

    Charts of the same `group` share their cursor and zoom. One that `is_unexposed` has
    no lines because etcd does not report its series.
    """

    key: str
    group: str
    title: str | Promise
    note: str | Promise = ""
    unit: Unit
    start: float
    end: float
    times: Sequence[int]
    lines: Sequence[Line]
    limits: Sequence[Limit] = ()
    is_unexposed: bool = False

    @property
    def legend(self) -> list[LegendRow]:
        return [self._summarize(line) for line in self.lines]

    def _summarize(self, line: Line) -> LegendRow:
        known = [value for value in line.values if value is not None]
        lowest = sum(known) if self.unit == Unit.COUNT else min(known)
        return LegendRow(
            name=line.name,
            style=line.style,
            latest=self.unit.format_value(line.latest),
            lowest=self.unit.format_value(lowest),
            highest=self.unit.format_value(max(known)),
        )

    @property
    def as_json(self) -> str:
        data = {
            "group": self.group,
            "unit": self.unit,
            "span": [int(self.start), int(self.end)],
            "times": self.times,
            "lines": [{"name": one.name, "values": one.values} for one in self.lines],
            "limits": [asdict(limit) for limit in self.limits],
        }
        return json.dumps(data, separators=(",", ":"))


def has_values(values: Values) -> bool:
    return any(value is not None for value in values)


def quota_limit(quota: float, values: Values | None = None) -> Limit:
    label = f"{gettext('Quota')} {Unit.BYTES.format_value(quota)}"
    return Limit(label=label, style="quota", value=quota, values=values)
