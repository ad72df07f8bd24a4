"""The names of panel archives at a destination, and which ones to keep or restore."""

import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass

from clusters.core.errors import PanelError
from clusters.core.text import say

FOLDER_PREFIX = "panel-"
KEEP_NEWEST = 10
KEEP_DAYS = 14
TIME_FORMAT = "%Y-%m-%dT%H-%M-%SZ"
NAME = re.compile(
    rf"{FOLDER_PREFIX}(?P<panel>[0-9a-f-]{{36}})/(?P<number>\d{{6,18}})-"
    r"(?P<time>\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ)\.archive"
)


@dataclass(frozen=True, order=True, slots=True)
class StoredArchive:
    """An archive at a destination. Numbers order them, because clocks can be wrong."""

    number: int
    name: str
    panel: str
    time: str


def parse_archives(names: Iterable[str]) -> list[StoredArchive]:
    """Return the archives among these file names, oldest first."""
    return sorted(
        StoredArchive(int(found["number"]), found[0], found["panel"], found["time"])
        for found in map(NAME.fullmatch, names)
        if found
    )


def next_name(panel: str, existing: Collection[StoredArchive], time: str) -> str:
    number = max((archive.number for archive in existing), default=0) + 1
    return f"{FOLDER_PREFIX}{panel}/{number:06}-{time}.archive"


def expired_archives(archives: Collection[StoredArchive]) -> list[StoredArchive]:
    """Return all but the newest ones and the last one of each recent day with any."""
    ordered = sorted(archives)
    daily = sorted({archive.time[:10]: archive for archive in ordered}.values())
    kept = {*ordered[-KEEP_NEWEST:], *daily[-KEEP_DAYS:]}
    return [archive for archive in ordered if archive not in kept]


def choose_archive(archives: Collection[StoredArchive], wanted: str) -> str:
    """Return the wanted name or, if all archives are of one panel, the newest."""
    if not archives:
        raise PanelError(
            say("This destination has no panel archive."),
            code="no_archive",
            advice=say("Check the address, including the folder in a bucket."),
        )
    if wanted in {archive.name for archive in archives}:
        return wanted
    newest = {archive.panel: archive.name for archive in sorted(archives)}
    names = ", ".join(newest.values())
    advice = say("Choose one with --archive. Each panel's newest: {names}", names=names)
    if wanted:
        text = say("This destination has no archive {name}.", name=wanted[:200])
        raise PanelError(text, code="no_archive", advice=advice)
    if len(newest) > 1:
        text = say("This destination has the archives of several panels.")
        raise PanelError(text, code="several_panels", advice=advice)
    return max(archives).name


def previous_archive(archives: Collection[StoredArchive], name: str) -> str:
    """Return the name of the same panel's archive before this one, or ""."""
    (chosen,) = parse_archives([name])
    earlier = [one for one in archives if one.panel == chosen.panel and one < chosen]
    return max(earlier).name if earlier else ""
