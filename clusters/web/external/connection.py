"""Views that connect an external cluster and change its connection."""

from collections.abc import Callable
from functools import partial

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils.translation import gettext as _
from django.views.decorators.debug import (
    sensitive_post_parameters,
    sensitive_variables,
)
from django.views.decorators.http import require_http_methods

from clusters import actions
from clusters.core.errors import ConflictError, IdempotencyError, Problem, SpecError
from clusters.core.external.pasted_command import parse_pasted_command
from clusters.core.external.request import ConnectionChange, ConnectRequest
from clusters.core.text import say
from clusters.form_edits import Edit
from clusters.queries.external.connection_choices import (
    connection_generation,
    require_connection,
)
from clusters.queries.external.preview import ConnectionPreview
from clusters.queries.migration.views import find_migration
from clusters.web.external.connection_fields import describe_stored
from clusters.web.external.connection_pages import ConnectionPage
from clusters.web.external.draft import Draft, read_draft
from clusters.web.parameters import text_param
from clusters.web.responses import get_actor, requires


@sensitive_post_parameters()
@sensitive_variables()
@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.connect_cluster)
def connect(request: HttpRequest) -> HttpResponse:
    """Show the form, then what a worker finds, then start the operation."""
    actor = get_actor(request, key=text_param(request.POST, "idempotency_key"))
    if request.method != "POST":
        return ConnectionPage(request, Draft()).render_form()
    draft = read_draft(request, request.POST)

    def examine() -> ConnectionPreview:
        if not draft.name:
            text = say("Give the cluster a name.")
            raise SpecError([Problem(field="name", code="required", text=text)])
        return actions.examine_external_cluster(actor, _connect_request(draft))

    def save() -> HttpResponse:
        operation = actions.connect_cluster(actor, _connect_request(draft))
        return redirect("operation", operation_id=operation.pk)

    return _respond(ConnectionPage(request, draft), examine, save)


@sensitive_post_parameters()
@sensitive_variables()
@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.change_connection)
def change(request: HttpRequest, name: str) -> HttpResponse:
    """Show the stored settings, then what a worker finds with new ones, then save."""
    actor = get_actor(request)
    generation, stored = connection_generation(name), require_connection(name)
    edit = Edit(request.POST, describe_stored(stored))
    if request.method != "POST":
        draft = Draft(
            name=name,
            endpoints=stored.endpoints,
            user=stored.user,
            via=stored.via,
            server_name=stored.server_name,
            generation=generation,
        )
        return ConnectionPage(request, draft, stored, edit).render_form()
    draft = read_draft(request, edit.data, stored.user)
    page = ConnectionPage(request, draft, stored, edit)
    page.draft.name = name
    # Credentials go only to endpoints that the user has seen, so any change is shown
    # first. The next attempt goes through.
    shown, page.draft.generation = page.draft.generation, generation
    if edit.conflicts:
        return page.render_form(draft.problems)
    apply = partial(actions.change_connection, actor, name, generation=shown)

    def save() -> HttpResponse:
        apply(_connection_change(page))
        message = _("The connection to {name} was changed.")
        messages.success(request, message.replace("{name}", name))
        migration = find_migration(name)
        is_moving = migration is not None and migration.switched_at is None
        return redirect("cluster_migration" if is_moving else "cluster", name=name)

    return _respond(page, lambda: apply(_connection_change(page), dry_run=True), save)


def _respond(
    page: ConnectionPage,
    examine: Callable[[], ConnectionPreview],
    save: Callable[[], HttpResponse],
) -> HttpResponse:
    """Take the step that the form asks for; any refusal keeps what was entered."""
    sent = page.request.POST
    try:
        if sent.get("command", "").strip():
            return _fill_in(page, sent["command"])
        if page.draft.problems or sent.get("intent") == "edit":
            return page.render_form(page.draft.problems)
        return _review_or_save(page, examine, save)
    except SpecError as error:
        return page.render_form([*page.draft.problems, *error.problems])
    except (ConflictError, IdempotencyError) as error:
        text = say("{first} {then}", first=error.text, then=error.advice)
        return page.render_form([Problem(field="", code=error.code, text=text)])


def _fill_in(page: ConnectionPage, pasted: str) -> HttpResponse:
    command = parse_pasted_command(pasted)
    page.draft.fill_in(command)
    if page.stored and page.locks_endpoints:
        page.draft.endpoints = page.stored.endpoints
    return page.render_form(page.draft.problems, notes=command.notes, is_filled_in=True)


def _review_or_save(
    page: ConnectionPage,
    examine: Callable[[], ConnectionPreview],
    save: Callable[[], HttpResponse],
) -> HttpResponse:
    """Save only settings that were reviewed as they are, with all warnings accepted."""
    sent = page.request.POST
    if sent.get("intent") != "save" or sent.getlist("add_endpoint"):
        return page.render_review(examine())
    if set(sent.getlist("warning")) <= set(page.draft.accept):
        try:
            return save()
        except SpecError as error:
            if not all(problem.can_accept for problem in error.problems):
                raise
    return page.render_review(examine(), is_refused=True)


def _connect_request(draft: Draft) -> ConnectRequest:
    return ConnectRequest(
        name=draft.name,
        endpoints=draft.endpoints,
        metrics_urls=(draft.metrics_urls or "",),
        user=draft.user,
        via=draft.via,
        server_name=draft.server_name,
        accept=draft.accept,
        **draft.credentials,
    )


def _connection_change(page: ConnectionPage) -> ConnectionChange:
    draft = page.draft
    metrics_urls = None if page.locks_endpoints else draft.metrics_urls
    return ConnectionChange(
        endpoints=None if page.locks_endpoints else draft.endpoints,
        metrics_urls=None if metrics_urls is None else (metrics_urls,),
        user=draft.user,
        via=draft.via if page.is_admin else None,
        server_name=draft.server_name,
        accept=draft.accept,
        **draft.credentials,
    )
