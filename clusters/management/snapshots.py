"""The snapshot table and the argument that selects a snapshot."""

from collections.abc import Iterator, Sequence

from django.core.management.base import CommandParser
from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _

from clusters.management.list_tables import SHORT_ID
from clusters.management.tables import format_table
from clusters.queries import SnapshotRow


def add_snapshot_argument(parser: CommandParser, help_text: str = "") -> None:
    parser.add_argument(
        "snapshot",
        help=help_text
        or _(
            "snapshot ID, ID prefix, or cluster name (for the newest backup of its "
            "current data)"
        ),
    )


def snapshot_table(rows: Sequence[SnapshotRow]) -> list[str]:
    return format_table([_headings(), *map(_snapshot_row, rows)])


def snapshot_details(row: SnapshotRow) -> list[str]:
    fields = dict(zip(_headings(), _snapshot_row(row), strict=True)) | {
        _("ID"): row.id,
        _("VERSION"): row.etcd_version,
        _("VERIFICATION"): row.verification,
        "SHA-256": row.sha256,
        _("FILE"): row.path if row.is_here else "",
        _("DESTINATIONS"): ", ".join(row.destinations),
    }
    return format_table([(name, value or "-") for name, value in fields.items()])


def _headings() -> tuple[str, ...]:
    return (
        _("ID"),
        _("TAKEN (UTC)"),
        _("CLUSTER"),
        _("REVISION"),
        _("KEYS"),
        _("SIZE"),
        _("PINNED"),
        _("REASON"),
        _("EXPIRES (UTC)"),
        _("MEMBERS"),
        _("NOTES"),
    )


def _snapshot_row(row: SnapshotRow) -> tuple[str, ...]:
    return (
        row.id[:SHORT_ID],
        f"{row.taken_at:%Y-%m-%d %H:%M}",
        row.cluster,
        str(row.revision),
        str(row.keys),
        filesizeformat(row.size).replace("\xa0", " "),
        _("yes") if row.pinned else "-",
        row.reason_label,
        row.expiry_note
        or (f"{row.expires_at:%Y-%m-%d %H:%M}" if row.expires_at else "-"),
        row.agreement,
        _(", ").join(_notes(row)),
    )


def _copy_notes(row: SnapshotRow) -> Iterator[str]:
    if names := ", ".join(row.damaged_destinations):
        yield _("damaged at %(places)s") % {"places": names}
    if names := ", ".join(row.unopenable_destinations):
        yield _("a new panel cannot open %(places)s") % {"places": names}


def _notes(row: SnapshotRow) -> Iterator[str]:
    if row.availability == "lost":
        yield row.verification
    elif row.has_failed_verification:
        yield _("verification failed")
    elif row.verified_at:
        yield _("verified")
    yield from _copy_notes(row)
    if row.before_key_drop:
        yield _("last before a sharp drop in keys")
    if row.is_cluster_deleted:
        yield _("cluster deleted")
    elif not (row.is_there or row.uploaded):
        yield (
            _("cluster disconnected")
            if row.is_external
            else _("cluster not in this panel")
        )
