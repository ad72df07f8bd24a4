"""What the panel does for a cluster, recorded so that its successor gets the same."""

from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from typing import Any, Self

from clusters.core.errors import SpecError
from clusters.core.maintenance import (
    MAX_FREE_SPACE_DAYS,
    MAX_MIN_BYTES,
    MAX_PERCENT,
    MAX_REPLACE_AFTER_MINUTES,
    Window,
    parse_window,
)
from clusters.core.text import Text, join_sentences, say

SCHEDULE_NUMBERS = (
    "hours",
    "hourly",
    "daily",
    "weekly",
    "window_hours",
    "upload_seconds",
)

# The key in a manifest, and in the request of the operation that removed the cluster
PANEL_SETTINGS = "panel_settings"
_LEFT_OUT = {
    "no_schedule": say("It gets the default snapshot schedule; the old one was off."),
    "repair_paused": say("Automatic repair is on; it was paused."),
    "window": say("The old maintenance window cannot be read. Set it again."),
    "names": say("The members get default names, and no aliases."),
    "network": say("The members get a network of their own, not the old one."),
    "proxies": say("It has no proxies."),
    "silences": say("Its silences are not restored."),
    "dismissals": say("Dismissed check-up items appear again."),
    "tokens": say("API tokens that were limited to the old cluster do not reach it."),
}
NOT_RECORDED = say(
    "The old cluster's snapshot schedule, maintenance window, automatic repair and "
    "protection were not recorded. The new one gets the defaults."
)


@dataclass(frozen=True, kw_only=True, slots=True)
class PanelSettings:
    """`defragment` has the percentage and the bytes of automatic defragmentation.

    `left_out` names what the cluster also had, and a successor does not get.
    """

    schedule: Mapping[str, int] = field(default_factory=dict)
    window: Window | None = None
    defragment: tuple[int, int] | None = None
    replace_after: int | None = None
    free_space_days: int | None = None
    is_protected: bool = False
    left_out: tuple[str, ...] = ()

    def as_json(self) -> dict[str, Any]:
        window = self.window and asdict(self.window) | {"days": list(self.window.days)}
        return asdict(self) | {
            "window": window,
            "defragment": self.defragment and list(self.defragment),
            "left_out": list(self.left_out),
        }

    @classmethod
    def from_json(cls, stored: Mapping[str, Any], zones: Collection[str]) -> Self:
        """Read what is valid: manifests are untrusted. `zones` are the known ones."""
        given = stored.get("left_out")
        left_out = [n for n in _LEFT_OUT if isinstance(given, list) and n in given]
        window = _read_window(stored.get("window"), zones)
        if stored.get("window") and not window:
            left_out.append("window")
        return cls(
            schedule=_read_schedule(stored.get("schedule")),
            window=window,
            defragment=_read_thresholds(stored.get("defragment")),
            replace_after=_read_count(
                stored.get("replace_after"), MAX_REPLACE_AFTER_MINUTES
            ),
            free_space_days=_read_count(
                stored.get("free_space_days"), MAX_FREE_SPACE_DAYS
            ),
            is_protected=stored.get("is_protected") is True,
            left_out=tuple(left_out),
        )

    def describe(self) -> Text:
        """Tell what a successor gets, and what it does not."""
        return join_sentences(
            *self._describe_kept(), *(_LEFT_OUT[name] for name in self.left_out)
        )

    def _describe_kept(self) -> Iterator[Text]:
        if self.schedule:
            yield say(
                "The new cluster keeps the old snapshot schedule, every {hours} h.",
                hours=self.schedule["hours"],
            )
        if window := self.window:
            times = f"{window.start}–{window.end} {window.time_zone}"
            yield say(
                "It keeps the maintenance window, {window}.",
                window=f"{','.join(window.days)} {times}",
            )
        if self.replace_after:
            yield say(
                "Lost members are replaced after {minutes} min.",
                minutes=self.replace_after,
            )
        if self.free_space_days:
            yield say(
                "It is compacted and defragmented every {days} d.",
                days=self.free_space_days,
            )
        if not self.defragment:
            yield say("Automatic defragmentation stays off.")
        yield (
            say("It is protected against deletion.")
            if self.is_protected
            else say("It is not protected against deletion.")
        )


def _read_count(value: object, most: int) -> int | None:
    return value if type(value) is int and 1 <= value <= most else None


def _read_schedule(stored: object) -> dict[str, int]:
    """Check the types. The rules of a schedule decide on the values."""
    if not isinstance(stored, dict):
        return {}
    numbers = {n: stored[n] for n in SCHEDULE_NUMBERS if type(stored.get(n)) is int}
    continuous = {"continuous": stored.get("continuous") is True}
    return numbers | continuous if len(numbers) == len(SCHEDULE_NUMBERS) else {}


def _read_thresholds(stored: object) -> tuple[int, int] | None:
    match stored:
        case [int(percent), int(size)]:
            is_valid = 1 <= percent <= MAX_PERCENT and 0 <= size <= MAX_MIN_BYTES
            return (percent, size) if is_valid else None
        case _:
            return None


def _read_window(stored: object, zones: Collection[str]) -> Window | None:
    match stored:
        case {
            "days": [*days],
            "start": str(start),
            "end": str(end),
            "time_zone": str(zone),
        }:
            with suppress(SpecError):
                return parse_window(
                    days=list(map(str, days)),
                    start=start,
                    end=end,
                    time_zone=zone,
                    zones=zones,
                )
        case _:
            pass
    return None
