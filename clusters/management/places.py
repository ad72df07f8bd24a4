"""Places for copies in a table, and the wait for a worker that goes there."""

import threading
import time
from collections.abc import Callable, Sequence

from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _

from clusters import queries
from clusters.management.stores import usable_word
from clusters.management.tables import table
from clusters.queries import PlaceRow

LONGEST_SECONDS = 60.0
_POLL_SECONDS = 0.2


def place_table(places: Sequence[PlaceRow]) -> list[str]:
    headings = (
        _("NAME"),
        _("STATUS"),
        _("SNAPSHOTS"),
        _("SIZE"),
        _("WAITING"),
        _("ENCRYPTED"),
        _("ADDRESS"),
    )
    return table([headings, *map(_place, places)])


def _place(place: PlaceRow) -> tuple[str, ...]:
    return (
        place.name,
        usable_word(usable=place.usable),
        str(place.copies),
        filesizeformat(place.size).replace("\xa0", " "),
        str(place.waiting),
        _("yes") if place.is_encrypted else _("no"),
        place.address,
    )


def disk_warnings(places: Sequence[PlaceRow]) -> list[str]:
    words = _(
        "The destination is on the panel's own disk: one disk failure loses both "
        "snapshots and copies."
    )
    return [f"{place.name}: {words}" for place in places if place.on_panel_disk]


def await_look(name: str) -> PlaceRow:
    """The place once a worker was there, or after a minute."""
    before = queries.place_row(name).looked_at
    waited_for(lambda: queries.place_row(name).looked_at != before, LONGEST_SECONDS)
    return queries.place_row(name)


def waited_for(is_done: Callable[[], bool], seconds: float) -> bool:
    """Whether it came true in time."""
    give_up = time.monotonic() + seconds
    pause = threading.Event()
    while not is_done():
        if time.monotonic() >= give_up:
            return False
        pause.wait(_POLL_SECONDS)
    return True
