"""Pages to issue and revoke client certificates, and to download the CA."""

import io
import time
import zipfile
from collections.abc import Mapping
from typing import Any

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.http import content_disposition_header
from django.utils.translation import gettext as _
from django.views.decorators.debug import sensitive_variables
from django.views.decorators.http import require_http_methods, require_safe

from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.core.errors import SpecError
from clusters.core.quantities import DAY, parse_duration
from clusters.core.text import join_sentences
from clusters.core.tls.client_certificates import DEFAULT_DAYS, MAX_DAYS
from clusters.core.tls.client_files import CA_FILE
from clusters.queries.advisory import collect_advisory
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.clusters.client_bundle import client_bundle
from clusters.queries.clusters.credential_examples import certificate_examples
from clusters.queries.clusters.detail import cluster_page
from clusters.queries.health.superseded import find_revocation_warning
from clusters.queries.members.revocation_restart import (
    describe_connections,
    explain_no_restart,
)
from clusters.queries.message_times import marking_times
from clusters.queries.texts import translate
from clusters.queries.tls.certificate_access import find_certificate_warnings
from clusters.queries.tls.client_certificates import (
    CertificateStatus,
    bundle_name,
    ca_bundle,
    certificate_list,
    certificate_row,
    require_tls,
)
from clusters.queries.tls.delivery import pending_members
from clusters.web.managed_only import managed_only
from clusters.web.refusals import flash_advisory, refusal_context, warnings_context
from clusters.web.responses import (
    error_status,
    get_actor,
    handle_panel_errors,
    is_partial_request,
    requires,
)
from clusters.web.single_submission import single_submission

# Of the certificates that are no longer valid, the card shows the newest.
_MAX_INVALID_ROWS = 10
_PRIVATE_FILE_MODE = 0o100600
_LIFETIMES = {"default_days": DEFAULT_DAYS, "max_days": MAX_DAYS}


def card_context(name: str) -> dict[str, Any]:
    """Return the context of the Security tab's card."""
    rows = certificate_list(name)
    valid = [row for row in rows if row.status == CertificateStatus.VALID]
    invalid = [row for row in rows if row.status != CertificateStatus.VALID]
    has_revoked = any(row.revoked_at for row in invalid)
    cluster = find_cluster(name)
    return {
        "clients": {
            "rows": valid + invalid[:_MAX_INVALID_ROWS],
            "omitted": len(invalid[_MAX_INVALID_ROWS:]),
            "pending": pending_members(cluster) if has_revoked else (),
            "connections": translate(join_sentences(*describe_connections(name, rows))),
            "newest_generation": max(cluster.tls.get("trusted", ()), default=0),
            **_LIFETIMES,
        }
    }


@sensitive_variables()
@require_http_methods(["GET", "HEAD", "POST"])
@single_submission("cluster_security")
@requires(issue_certificate)
def issue(request: HttpRequest, name: str) -> HttpResponse:
    """Show the form, or respond to it with a zip that holds the key's only copy."""
    if request.method != "POST":
        require_tls(name)
        if is_partial_request(request) and (issued_context := _issued(request, name)):
            return render(request, "clusters/security/_issued.html", issued_context)
        return _render_form(request, name)
    days = request.POST.get("days", "").strip() or str(DEFAULT_DAYS)
    try:
        issued = issue_certificate(
            get_actor(request),
            name,
            name=request.POST.get("name", ""),
            for_gateway=bool(request.POST.get("for_gateway")),
            days=parse_duration(days, DAY) or 0,
        )
    except SpecError as error:
        return _render_form(request, name, error)
    with marking_times(is_page=False):
        content = zip_files(client_bundle(name, issued))
    filename = f"{bundle_name(name, issued.name)}.zip"
    response = _attachment(content, filename, "application/zip")
    response["Content-Location"] = f"{request.path}?issued={issued.serial}"
    return response


@require_http_methods(["GET", "HEAD", "POST"])
@requires(revoke_certificate)
def revoke(request: HttpRequest, name: str, serial: str) -> HttpResponse:
    certificate = certificate_row(name, serial)
    if request.method != "POST":
        warning = find_revocation_warning(name)
        reason = explain_no_restart(name, serial)
        context = {
            "name": name,
            "certificate": certificate,
            "no_restart_reason": translate(reason),
            "old_members": translate(warning.text) if warning else "",
        }
        return render(request, "clusters/security/revoke.html", context)
    no_restart = "no_restart" in request.POST
    with collect_advisory() as reported:
        revoke_certificate(get_actor(request), name, serial, no_restart=no_restart)
    messages.success(request, _("Revoked the certificate %s.") % certificate.name)
    flash_advisory(request, reported)
    return redirect("cluster_security", name=name)


@require_safe
@handle_panel_errors
@managed_only
def download_ca(_request: HttpRequest, name: str) -> HttpResponse:
    return _attachment(ca_bundle(name).encode(), CA_FILE, "application/x-pem-file")


def _render_form(
    request: HttpRequest, name: str, error: SpecError | None = None
) -> HttpResponse:
    refusal = refusal_context(error)
    context = {
        "name": name,
        **_issued(request, name),
        "clients": {
            "entered": request.POST if request.method == "POST" else request.GET,
            **refusal,
            **_LIFETIMES,
        },
    }
    status = error_status(error) if error else 200
    return render(request, "clusters/security/issue.html", context, status=status)


def _issued(request: HttpRequest, name: str) -> dict[str, Any]:
    """Return the context for the certificate that `?issued=SERIAL` names, if any."""
    if not (serial := request.GET.get("issued")):
        return {}
    row = certificate_row(name, serial)
    examples = certificate_examples(cluster_page(name), row)
    warnings = find_certificate_warnings(name, row.name, for_gateway=row.for_gateway)
    context = warnings_context(request, warnings)
    return context | {"name": name, "issued": row, "examples": examples}


def zip_files(files: Mapping[str, str]) -> bytes:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for name, text in files.items():
            entry = zipfile.ZipInfo(name, time.localtime()[:6])
            entry.external_attr = _PRIVATE_FILE_MODE << 16
            archive.writestr(entry, text)
    return buffer.getvalue()


def _attachment(content: bytes, filename: str, content_type: str) -> HttpResponse:
    disposition = content_disposition_header(as_attachment=True, filename=filename)
    headers = {"Content-Disposition": disposition, "Cache-Control": "no-store"}
    return HttpResponse(content, content_type=content_type, headers=headers)
