"""Export the audit log as CSV or JSON Lines, a batch at a time."""

from collections.abc import Iterator
from dataclasses import asdict

from clusters.actions.submission import Actor
from clusters.actions.table_export import begin_export, format_batches
from clusters.queries.audit.entries import AuditRow, audit_list
from clusters.queries.audit.filters import AuditFilter

BATCH = 500


def export_audit_log(
    actor: Actor, selection: AuditFilter, format_name: str
) -> Iterator[str]:
    """Record the export, and return its chunks, newest entry first.

    No transaction stays open between chunks.
    """
    begin_export(actor, "audit.export", format_name, asdict(selection))
    return format_batches(AuditRow, _read_batches(actor, selection), format_name)


def _read_batches(actor: Actor, selection: AuditFilter) -> Iterator[list[AuditRow]]:
    cursor: str | None = ""
    while cursor is not None:
        rows, cursor = audit_list(actor, selection, before=cursor, limit=BATCH)
        yield rows
