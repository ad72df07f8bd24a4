"""Formats what a worker found at an external cluster's endpoints."""

from argparse import Namespace
from collections.abc import Iterator, Mapping
from dataclasses import asdict
from typing import Any

from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _

from clusters.core.external.examination import Examination
from clusters.management.base import PanelCommand
from clusters.management.tables import format_table
from clusters.queries.external.preview import ConnectionPreview
from clusters.queries.texts import translate


def preview_lines(preview: ConnectionPreview, *, with_warnings: bool) -> Iterator[str]:
    """Yield the report, without the control characters that etcd allows in names."""
    lines = [
        *_cluster_lines(preview.found),
        *metrics_url_lines(preview.metrics_urls),
        *_destination_lines(preview),
    ]
    lines += [translate(t) for n in preview.notes for t in (n.text, n.advice) if t]
    for warning in preview.warnings if with_warnings else ():
        lines.append(translate(warning.text))
        lines.append("  " + _("To accept it: --accept %s") % warning.code)
    for line in lines:
        yield "".join(char if char.isprintable() else " " for char in line)


def metrics_url_lines(urls: Mapping[str, str]) -> Iterator[str]:
    text = _("Metrics URL of %(endpoint)s: %(url)s")
    for endpoint, url in urls.items():
        yield text % {"endpoint": endpoint, "url": url}


def preview_json(preview: ConnectionPreview) -> dict[str, Any]:
    """Serialize the preview with the same keys as the REST API."""
    found = preview.found.as_json()
    del found["warnings"]
    return found | {
        "endpoints": preview.endpoints,
        "metrics_urls": preview.metrics_urls,
        "via": preview.via,
        "server_name": preview.server_name,
        "user": preview.user,
        "destinations": [
            {"name": row.name, "address": row.address, "is_encrypted": row.is_encrypted}
            for row in preview.destinations
        ],
        "warnings": [
            {"code": warning.code, "message": translate(warning.text)}
            for warning in preview.warnings
        ],
        "notes": [
            {
                "code": n.code,
                "message": translate(n.text),
                "advice": translate(n.advice),
            }
            for n in preview.notes
        ],
    }


def _cluster_lines(found: Examination) -> Iterator[str]:
    yield _(
        "Found cluster %(id)s: etcd %(versions)s, database %(size)s, TLS %(tls)s, "
        "authentication %(auth)s."
    ) % {
        "id": found.cluster_id,
        "versions": ", ".join(found.versions) or "-",
        "size": filesizeformat(found.db_size),
        "tls": _("on") if found.has_tls else _("off"),
        "auth": _("on") if found.has_auth else _("off"),
    }
    rows = [(m.name or "-", m.id, m.endpoint or "-") for m in found.members]
    yield from format_table([(_("NAME"), _("ID"), _("ENDPOINT")), *rows])
    if found.unconfirmed_urls:
        yield _(
            "The other members advertise %s. Add those that you recognize to "
            "--endpoints; the panel dials no others."
        ) % ",".join(found.unconfirmed_urls)
    labels = {
        "health_checks": _("Health checks"),
        "snapshots": _("Snapshots"),
        "maintenance": _("Maintenance, once you allow it"),
    }
    yield _("What these credentials allow")
    yield from format_table(
        [
            (f"  {labels[name]}", _("Allowed") if is_allowed else _("Not allowed"))
            for name, is_allowed in asdict(found.permissions).items()
        ]
    )


def _destination_lines(preview: ConnectionPreview) -> Iterator[str]:
    if not preview.destinations:
        yield _(
            "Snapshots stay on the panel's disk until you add a backup destination."
        )
        return
    yield _("Snapshots are stored on the panel's disk and copied to:")
    yield from format_table(
        [
            (
                f"  {row.name}",
                row.address,
                _("encrypted") if row.is_encrypted else _("not encrypted"),
            )
            for row in preview.destinations
        ]
    )


def print_preview(
    command: PanelCommand, args: Namespace, preview: ConnectionPreview
) -> None:
    """Print the report; as JSON only for a dry run, which prints nothing else."""
    if not args.json:
        for line in preview_lines(preview, with_warnings=args.dry_run):
            command.print_line(line)
    elif args.dry_run:
        command.print_json(preview_json(preview))
