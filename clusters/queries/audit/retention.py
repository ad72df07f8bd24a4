"""How long audit entries are kept."""

from django.conf import settings  # noqa: TID251 (pages state it, and a worker applies it)

# Anyone who can reach the panel can cause these entries.
ANONYMOUS_RETENTION_DAYS = 30


def get_retention_days() -> int:
    return int(settings.PANEL_AUDIT_DAYS)
