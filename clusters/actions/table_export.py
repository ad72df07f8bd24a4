"""Export dataclass rows as CSV or JSON Lines, a batch at a time."""

import csv
import io
import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import asdict, fields, is_dataclass
from typing import Any

from django.core.serializers.json import DjangoJSONEncoder

from clusters.actions.audit.entries import build_entry, save_if_possible
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.core.audit.redaction import redact_settings
from clusters.queries.audit.filters import parse_choice

MEDIA_TYPES = {"csv": "text/csv", "jsonl": "application/x-ndjson"}

# Spreadsheets evaluate a cell that starts with one of these, or with its wide form.
_FORMULA_STARTS = tuple("=+-@\uff1d\uff0b\uff0d\uff20")


class _Encoder(DjangoJSONEncoder):
    """Also encodes the dataclasses in a row."""

    def default(self, o: Any) -> Any:
        if is_dataclass(o) and not isinstance(o, type):
            return asdict(o)
        return super().default(o)


def begin_export(
    actor: Actor, action: str, format_name: str, filters: Mapping[str, Any]
) -> None:
    """Authorize an export and record it. A full disk does not prevent it."""
    authorize(actor, AccessLevel.VIEW)
    parse_choice("format", format_name, MEDIA_TYPES)
    entry = build_entry(actor, action, target=format_name, cluster=None)
    entry.new = redact_settings({k: v for k, v in filters.items() if v})
    save_if_possible(entry)


def format_batches(
    row_type: type, batches: Iterable[Iterable[object]], format_name: str
) -> Iterator[str]:
    """Yield a chunk for each batch, with a column for each field of `row_type`."""
    columns = [column.name for column in fields(row_type)]
    is_csv = format_name == "csv"
    if is_csv:
        yield _format_csv([columns])
    for rows in batches:
        values = [{name: getattr(row, name) for name in columns} for row in rows]
        if is_csv:
            yield _format_csv(map(_format_cell, each.values()) for each in values)
        else:
            yield "".join(f"{_format_json(each)}\n" for each in values)


def _format_csv(rows: Iterable[Iterable[str]]) -> str:
    text = io.StringIO()
    csv.writer(text, quoting=csv.QUOTE_ALL).writerows(rows)
    return text.getvalue()


def _format_cell(value: Any) -> str:
    if value in (None, {}, ()):
        return ""
    if isinstance(value, tuple):
        value = "; ".join(map(str, value))
    if not isinstance(value, str):
        return _format_json(value).strip('"')
    return f"'{value}" if value.lstrip().startswith(_FORMULA_STARTS) else value


def _format_json(value: Any) -> str:
    return json.dumps(value, cls=_Encoder)
