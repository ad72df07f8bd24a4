"""Renders the two steps of entering a connection: the form and the review."""

from collections.abc import Sequence
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any
from uuid import uuid4

from django.http import HttpRequest, HttpResponse
from django.shortcuts import render
from django.urls import reverse
from django.utils.translation import gettext as _

from clusters.core.errors import Problem
from clusters.core.external.installers import INSTALLERS
from clusters.core.external.metrics_urls import format_metrics_urls
from clusters.form_edits import Edit
from clusters.queries.external.connection_choices import tunnel_hosts
from clusters.queries.external.details import ExternalView
from clusters.queries.external.preview import ConnectionPreview
from clusters.queries.texts import translate
from clusters.web.external.connection_fields import field_views
from clusters.web.external.draft import Draft, encrypt_credentials
from clusters.web.responses import INVALID


@dataclass(frozen=True, slots=True)
class ConnectionPage:
    """One request's page; `stored` is the connection being changed, if any."""

    request: HttpRequest
    draft: Draft
    stored: ExternalView | None = None
    edit: Edit | None = None

    @property
    def is_admin(self) -> bool:
        return bool(getattr(self.request.user, "is_superuser", False))

    @property
    def locks_endpoints(self) -> bool:
        return bool(self.stored and self.stored.via) and not self.is_admin

    def render_form(
        self,
        errors: Sequence[Problem] = (),
        *,
        notes: Sequence[Problem] = (),
        is_filled_in: bool = False,
    ) -> HttpResponse:
        fields = field_views(self.draft, self.stored, errors, notes)
        paste = fields["command"]
        context = self._context() | {
            "fields": fields,
            "wrong_fields": [field for field in fields.values() if field.errors],
            "general_errors": [
                translate(error.text) for error in errors if error.field not in fields
            ],
            "is_filled_in": is_filled_in,
            "shows_paste_box": not self.draft.endpoints or paste.errors or paste.notes,
            "metrics_lines": self._metrics_lines(),
            "locks_endpoints": self.locks_endpoints,
            "tunnel_hosts": tunnel_hosts() if self.is_admin else (),
            "installers": INSTALLERS,
        }
        status = INVALID if errors else HTTPStatus.OK
        if self.edit and self.edit.conflicts:
            status = HTTPStatus.CONFLICT
        template = "external/connection_form.html"
        return render(self.request, template, context, status=status)

    def render_review(
        self, preview: ConnectionPreview, *, is_refused: bool = False
    ) -> HttpResponse:
        """Render what was found; `is_refused` marks the warnings left unaccepted."""
        allowed = preview.found.permissions
        context = self._context() | {
            "preview": preview,
            "metrics_pairs": "\n".join(format_metrics_urls(preview.metrics_urls)),
            "found": preview.found,
            "abilities": [
                (_("Health checks"), allowed.health_checks),
                (_("Snapshots"), allowed.snapshots),
                (_("Maintenance, once you allow it"), allowed.maintenance),
            ],
            "notes": [(translate(n.text), translate(n.advice)) for n in preview.notes],
            "warnings": [(w.code, translate(w.text)) for w in preview.warnings],
            "offered_urls": ()
            if self.locks_endpoints
            else preview.found.unconfirmed_urls,
            "has_new_endpoints": bool(self.request.POST.getlist("add_endpoint")),
            "is_refused": is_refused,
            "idempotency_key": uuid4(),
        }
        status = INVALID if is_refused else HTTPStatus.OK
        template = "external/connection_review.html"
        return render(self.request, template, context, status=status)

    def _metrics_lines(self) -> str:
        if self.draft.metrics_urls is None and self.stored:
            return "\n".join(format_metrics_urls(self.stored.metrics_urls))
        return self.draft.metrics_urls or ""

    def _context(self) -> dict[str, Any]:
        title, back_url = _("Add an existing cluster"), reverse("clusters")
        if self.stored:
            title = _("Connection to {name}").replace("{name}", self.draft.name)
            back_url = reverse("cluster", args=[self.draft.name])
        return {
            "title": title,
            "back_url": back_url,
            "draft": self.draft,
            "stored": self.stored,
            "edit": self.edit,
            "endpoint_lines": "\n".join(self.draft.endpoints),
            "entered": encrypt_credentials(self.request, self.draft),
        }
