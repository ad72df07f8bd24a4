"""Export the audit log as CSV or JSON Lines, a batch at a time."""

import csv
import io
import json
from collections.abc import Iterable, Iterator
from dataclasses import asdict, fields
from typing import Any

from django.core.serializers.json import DjangoJSONEncoder

from clusters.actions.audit.entries import build_entry, save_if_possible
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.core.audit.redaction import redact_settings
from clusters.queries.audit.entries import AuditRow, audit_list
from clusters.queries.audit.filters import AuditFilter, parse_choice

MEDIA_TYPES = {"csv": "text/csv", "jsonl": "application/x-ndjson"}
BATCH = 500

_COLUMNS = tuple(column.name for column in fields(AuditRow))
# Spreadsheets evaluate a cell that starts with one of these, or with its wide form.
_FORMULA_STARTS = tuple("=+-@\uff1d\uff0b\uff0d\uff20")


def export_audit_log(
    actor: Actor, selection: AuditFilter, format_name: str
) -> Iterator[str]:
    """Record the export, and return its chunks, newest entry first.

    No transaction stays open between chunks. A full disk does not prevent an export.
    """
    authorize(actor, AccessLevel.VIEW)
    parse_choice("format", format_name, MEDIA_TYPES)
    entry = build_entry(actor, "audit.export", target=format_name, cluster=None)
    entry.new = redact_settings({k: v for k, v in asdict(selection).items() if v})
    save_if_possible(entry)
    return _generate(actor, selection, is_csv=format_name == "csv")


def _generate(actor: Actor, selection: AuditFilter, *, is_csv: bool) -> Iterator[str]:
    if is_csv:
        yield _format_csv([_COLUMNS])
    cursor: str | None = ""
    while cursor is not None:
        rows, cursor = audit_list(actor, selection, before=cursor, limit=BATCH)
        values = [{name: getattr(row, name) for name in _COLUMNS} for row in rows]
        if is_csv:
            yield _format_csv(map(_format_cell, each.values()) for each in values)
        else:
            yield "".join(f"{_format_json(each)}\n" for each in values)


def _format_csv(rows: Iterable[Iterable[str]]) -> str:
    text = io.StringIO()
    csv.writer(text, quoting=csv.QUOTE_ALL).writerows(rows)
    return text.getvalue()


def _format_cell(value: Any) -> str:
    if value is None or value == {}:
        return ""
    if not isinstance(value, str):
        return _format_json(value).strip('"')
    return f"'{value}" if value.lstrip().startswith(_FORMULA_STARTS) else value


def _format_json(value: Any) -> str:
    return json.dumps(value, cls=DjangoJSONEncoder)
