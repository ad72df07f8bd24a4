"""Delete audit entries that have reached their age limit."""

from datetime import datetime, timedelta

from clusters.models import AuditEntry
from clusters.queries.audit.retention import (
    ANONYMOUS_RETENTION_DAYS,
    get_retention_days,
)

_BATCH = 500


def delete_expired_entries(now: datetime) -> int:
    """Delete one batch, and return its size.

    A backlog takes several calls, each with a short write lock.
    """
    entries = AuditEntry.objects.all()
    return sum(
        rows.delete_before(now - timedelta(days=days), limit=_BATCH)
        for rows, days in (
            (entries, get_retention_days()),
            (entries.filter(user_name=""), ANONYMOUS_RETENTION_DAYS),
        )
    )
