"""Aligned text tables that account for double-width characters."""

import unicodedata
from collections.abc import Sequence

from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _

from clusters.queries import MemberRow
from clusters.queries.codes import translate_code
from clusters.queries.members.rows import STOPPED_BY_USER
from clusters.queries.operations.membership import MemberProgressRow, membership_cells

GAP = "  "


def format_table(rows: Sequence[Sequence[str]]) -> list[str]:
    """Return one aligned line per row; the first row holds the headings."""
    widths = [max(map(display_width, column)) for column in zip(*rows, strict=True)]
    return [
        GAP.join(
            cell + " " * (columns - display_width(cell))
            for cell, columns in zip(row, widths, strict=True)
        ).rstrip()
        for row in rows
    ]


def display_width(text: str) -> int:
    """Return the number of terminal columns that the text fills."""
    return sum(_columns(char) for char in text)


def truncate(text: str, columns: int) -> str:
    """Return the longest prefix that fits in `columns`."""
    result = ""
    for char in text:
        columns -= _columns(char)
        if columns < 0:
            break
        result += char
    return result


def shorten(text: str, columns: int) -> str:
    """Truncate the text with an ellipsis if it does not fit."""
    return (
        text
        if display_width(text) <= columns
        else f"{truncate(text, columns - 1).rstrip()}…"
    )


def _columns(char: str) -> int:
    if unicodedata.combining(char):
        return 0
    return 2 if unicodedata.east_asian_width(char) in {"W", "F"} else 1


def member_table(members: Sequence[MemberRow]) -> list[str]:
    """Format members like `etcdctl member list` and `endpoint status`, plus hosts."""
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


def membership_table(members: Sequence[MemberProgressRow]) -> list[str]:
    """Format an operation's members, with each one's notes below the table."""
    if not members:
        return []
    headings, *rows = membership_cells(members)
    table = format_table([[heading.upper() for heading in headings], *rows])
    notes = (f"{m.name}: {note}" for m in members for note in m.notes)
    return [_printable(" ".join(line.splitlines())) for line in (*table, *notes)]


def _printable(text: str) -> str:
    """Drop control characters, which an external cluster may report."""
    return "".join(filter(str.isprintable, text))


def _member_row(member: MemberRow) -> tuple[str, ...]:
    role = translate_code(member.role)
    if member.is_leader:
        role += _(", ") + _("leader")
    size = "-" if member.db_size is None else filesizeformat(member.db_size)
    return (
        member.name,
        f"{member.id}?" if member.id_is_predicted else member.id,
        translate_code(
            member.condition if member.label == STOPPED_BY_USER else member.label
        ),
        role,
        f"{member.host} ({member.zone})" if member.zone else member.host or "-",
        member.endpoint or "-",
        _printable(",".join(member.peer_urls)),
        _printable(",".join(member.client_urls)),
        _printable(member.version) or "-",
        size.replace("\xa0", " "),
    )
