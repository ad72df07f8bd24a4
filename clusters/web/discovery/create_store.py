"""The page to create a discovery store, with a plan preview for managed ones."""

from dataclasses import dataclass
from uuid import uuid4

from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect, render
from django.views.decorators.http import require_http_methods, require_POST

from clusters import actions, queries
from clusters.actions.discovery.stores import build_store_cluster_request
from clusters.core.discovery_config import StoreProtocol
from clusters.core.errors import ConflictError, IdempotencyError, SpecError
from clusters.core.provisioning.store_validation import (
    external_store_problems,
    managed_store_problems,
)
from clusters.core.request import StoreRequest
from clusters.queries.hosts.candidates import default_host
from clusters.queries.provisioning.names import free_store_name, name_problems
from clusters.web.parameters import text_param
from clusters.web.provisioning.plan_form import BaseProposal
from clusters.web.provisioning.settings_summary import summarize_store_settings
from clusters.web.provisioning.store_forms import MANAGED, StoreForm
from clusters.web.provisioning.store_links import (
    CLUSTER_FORM,
    cluster_form_url,
    return_from_store,
)
from clusters.web.provisioning.version_choices import (
    VersionChoices,
    build_version_choices,
)
from clusters.web.responses import (
    INVALID,
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
)


@dataclass(kw_only=True, slots=True)
class StoreProposal(BaseProposal):
    """The form of a store and everything that is shown with it."""

    form: StoreForm
    versions: VersionChoices

    @property
    def settings(self) -> tuple[str, ...]:
        """Summarize the collapsed settings section."""
        version = self.plan.version if self.plan else self.versions.default
        return summarize_store_settings(self.form, version)


@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def create(request: HttpRequest) -> HttpResponse:
    """Show the form with its plan, or create the store."""
    if request.method != "POST":
        return _render_form(request, _evaluate(_initial_data(request.GET)))
    if request.POST.get("intent") == "plan":
        return _render_form(request, _evaluate(request.POST))
    return _handle_create(request)


@require_POST
@handle_panel_errors
def preview(request: HttpRequest) -> HttpResponse:
    """Render the live preview beside the form."""
    return render(
        request, "stores/_preview.html", {"proposal": _evaluate(request.POST)}
    )


def _initial_data(params: QueryDict) -> QueryDict:
    data = params.copy()
    data.setdefault("kind", MANAGED)
    data.setdefault("protocol", StoreProtocol.V3.value)
    data.setdefault("name", free_store_name())
    data.setdefault("host", default_host())
    return data


def _evaluate(data: QueryDict) -> StoreProposal:
    form = StoreForm(data)
    form.is_valid()
    store_request = form.to_request()
    environment = queries.load_environment()
    if form.is_external:
        form.add_problems(
            (
                *external_store_problems(store_request),
                *name_problems(store_request.name),
            )
        )
        return StoreProposal(
            form=form, hosts=environment.hosts, versions=VersionChoices()
        )
    as_cluster = build_store_cluster_request(store_request)
    chosen = [host for host in environment.hosts if host.name == store_request.host]
    problems = tuple(managed_store_problems(store_request))
    form.add_problems(problems)
    is_known = store_request.protocol in set(StoreProtocol)
    versions = (
        build_version_choices(chosen, as_cluster, environment.offers)
        if is_known
        else VersionChoices()
    )
    proposal = StoreProposal(form=form, hosts=environment.hosts, versions=versions)
    if is_known:
        proposal.evaluate(as_cluster, environment)
    return proposal


def _handle_create(request: HttpRequest) -> HttpResponse:
    form = StoreForm(request.POST)
    if not form.is_valid():
        return _render_form(request, _evaluate(request.POST), status=INVALID)
    store_request = form.to_request()
    actor = get_actor(request, text_param(request.POST, "key"))
    operation_id = ""
    try:
        if form.is_external:
            actions.add_external_store(actor, store_request)
        else:
            operation_id = str(actions.create_managed_store(actor, store_request).pk)
    except SpecError as error:
        return _render_form(request, _reevaluate(request.POST, error), status=INVALID)
    except (ConflictError, IdempotencyError) as error:
        proposal, status = _evaluate(request.POST), error_status(error)
        return _render_form(
            request, proposal, status=status, conflict=error_context(error)
        )
    return _redirect_after(request, store_request, operation_id)


def _redirect_after(
    request: HttpRequest, store: StoreRequest, operation_id: str
) -> HttpResponse:
    if values := request.POST.get(CLUSTER_FORM):
        return redirect(return_from_store(request, values, operation_id, store))
    if operation_id:
        return redirect("operation", operation_id=operation_id)
    return redirect("store", name=store.name)


def _reevaluate(data: QueryDict, error: SpecError) -> StoreProposal:
    """Validate again, falling back to the failed attempt's problems if none remain."""
    proposal = _evaluate(data)
    if not proposal.problem_fields:
        proposal.form.add_problems(error.problems)
    return proposal


def _render_form(
    request: HttpRequest,
    proposal: StoreProposal,
    *,
    status: int = 200,
    conflict: dict[str, object] | None = None,
) -> HttpResponse:
    fresh, values = str(uuid4()), proposal.form.data.get(CLUSTER_FORM, "")
    context = {
        "proposal": proposal,
        "key": fresh if conflict else request.POST.get("key") or fresh,
        "is_refused": status == INVALID,
        "conflict": conflict,
        "protocols": [protocol.value for protocol in reversed(StoreProtocol)],
        CLUSTER_FORM: values,
        "cluster_form_url": cluster_form_url(values) if values else "",
    }
    return render(request, "stores/form.html", context, status=status)
