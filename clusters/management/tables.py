"""Tables of aligned columns, also when a letter is two columns wide."""

import unicodedata
from collections.abc import Sequence

from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _

from clusters.queries import MemberRow
from clusters.queries.words import translate_code

GAP = "  "


def format_table(rows: Sequence[Sequence[str]]) -> list[str]:
    """One line a row; the first row holds the headings."""
    widths = [max(map(display_width, column)) for column in zip(*rows, strict=True)]
    return [
        GAP.join(
            cell + " " * (room - display_width(cell))
            for cell, room in zip(row, widths, strict=True)
        ).rstrip()
        for row in rows
    ]


def display_width(words: str) -> int:
    """How many columns of a terminal the words fill."""
    return sum(_columns(letter) for letter in words)


def truncate(words: str, room: int) -> str:
    """As much of the words as fits."""
    kept = ""
    for letter in words:
        room -= _columns(letter)
        if room < 0:
            break
        kept += letter
    return kept


def shorten(words: str, room: int) -> str:
    """The words; when there is no room for all, their end is an ellipsis."""
    return (
        words
        if display_width(words) <= room
        else f"{truncate(words, room - 1).rstrip()}…"
    )


def _columns(letter: str) -> int:
    if unicodedata.combining(letter):
        return 0
    return 2 if unicodedata.east_asian_width(letter) in {"W", "F"} else 1


def member_table(members: Sequence[MemberRow]) -> list[str]:
    """What `etcdctl member list` and `endpoint status` show, and where it runs."""
    headings = (
        _("NAME"),
        _("ID"),
        _("STATUS"),
        _("ROLE"),
        _("HOST"),
        _("ENDPOINT"),
        _("PEER URLS"),
        _("CLIENT URLS"),
        _("VERSION"),
        _("DB SIZE"),
    )
    return format_table([headings, *map(_member_row, members)])


def _member_row(member: MemberRow) -> tuple[str, ...]:
    role = translate_code(member.role)
    if member.is_leader:
        role += _(", ") + _("leader")
    size = "-" if member.db_size is None else filesizeformat(member.db_size)
    return (
        member.name,
        f"{member.id}?" if member.id_is_predicted else member.id,
        translate_code(member.status),
        role,
        member.host,
        member.endpoint,
        ",".join(member.peer_urls),
        ",".join(member.client_urls),
        member.version or "-",
        size.replace("\xa0", " "),
    )
