"""Show the deletes from which an undo chooses."""

from collections.abc import Iterator
from typing import Any

from django.utils.translation import gettext as _

from clusters.actions.backups.undo_delete import DeleteUndoPreview
from clusters.core.keyspace.undo import DeleteView
from clusters.management.tables import format_table
from clusters.queries.texts import translate

_FIELDS = ("id", "at", "is_timed", "is_loop", "since", "keys", "first_keys", "missing")


def describe_deletes(preview: DeleteUndoPreview) -> Iterator[str]:
    if deletes := preview.found.deletes:
        headings = _("UNDO"), _("DELETE"), _("TIME (UTC)"), _("KEYS"), _("MISSING")
        rows = (_describe(one, preview) for one in deletes)
        yield from format_table([(*headings, _("FIRST KEY")), *rows])
    if preview.note:
        yield translate(preview.note)
    if preview.others:
        yield _("To undo those too, add them to --undo-delete, joined by commas.")


def deletes_json(preview: DeleteUndoPreview) -> dict[str, Any]:
    return {
        "deletes": str(preview.chosen),
        "others": [{x: getattr(one, x) for x in _FIELDS} for one in preview.others],
        "note": translate(preview.note),
    }


def _describe(delete: DeleteView, preview: DeleteUndoPreview) -> tuple[str, ...]:
    when = f"{delete.at:%Y-%m-%d %H:%M:%S}" if delete.at else _("just now")
    return (
        "*" if preview.chosen.covers(delete.revisions) else "",
        delete.id,
        _("before %s") % when if delete.at and not delete.is_timed else when,
        str(delete.keys),
        str(delete.missing),
        "".join(delete.first_keys[:1]),
    )
