"""Write, list and look up client certificates on the command line."""

from collections.abc import Iterable, Sequence
from pathlib import Path

from django.utils.translation import gettext as _

from clusters.core.errors import Problem, SpecError
from clusters.core.text import say
from clusters.management.tables import format_table
from clusters.management.terminal.current import current_terminal
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.tls.client_certificates import (
    CertificateRow,
    CertificateStatus,
    certificate_list,
)
from clusters.queries.tls.delivery import pending_members


def require_absent(folder: Path, names: Iterable[str]) -> None:
    """Raise SpecError if one of these files exists."""
    for path in (folder / name for name in names):
        if not current_terminal().inspect(str(path)).exists:
            continue
        text = say(
            "{path} exists. Choose another folder, or add --force.", path=str(path)
        )
        raise SpecError([Problem(field="to", code="file_exists", text=text)])


def resolve_serial(cluster: str, reference: str) -> str:
    """Return the serial number for the name of a certificate, or else `reference`."""
    named = [row for row in certificate_list(cluster) if row.name == reference]
    valid = [row for row in named if row.status == CertificateStatus.VALID]
    if len(valid) > 1:
        text = say(
            "Several valid certificates are named {name}. Give a serial number: "
            "{serials}",
            name=reference,
            serials=", ".join(map(_describe, valid)),
        )
        raise SpecError([Problem(field="certificate", code="ambiguous", text=text)])
    return next((row.serial for row in valid or named), reference)


def _describe(row: CertificateRow) -> str:
    return f"{row.serial} (CA {row.generation}, {row.created_at:%Y-%m-%d %H:%M})"


def certificate_table(rows: Sequence[CertificateRow]) -> list[str]:
    statuses = {
        CertificateStatus.VALID: _("valid"),
        CertificateStatus.EXPIRED: _("expired"),
        CertificateStatus.REVOKED: _("revoked"),
        CertificateStatus.UNTRUSTED: _("CA no longer trusted"),
    }
    lines = [
        (
            f"{row.name} ({_('gateway')})" if row.for_gateway else row.name,
            statuses[row.status],
            str(row.generation),
            f"{row.expires_at:%Y-%m-%d}",
            row.serial,
        )
        for row in rows
    ]
    headings = (_("NAME"), _("STATUS"), "CA", _("EXPIRES"), _("SERIAL"))
    return format_table([headings, *lines])


def pending_lines(cluster: str) -> list[str]:
    """Return a warning if members lack the current revocation list."""
    members = ", ".join(pending_members(find_cluster(cluster)))
    message = _(
        "The revocation list has not reached %(members)s yet. Until it does, revoked "
        "certificates may still be accepted there."
    )
    return [message % {"members": members}] if members else []
