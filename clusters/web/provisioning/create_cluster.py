"""The create cluster page, with its live plan preview and preflight checks."""

from dataclasses import replace
from typing import Any
from urllib.parse import urlencode
from uuid import UUID, uuid4

from django.http import HttpRequest, HttpResponse, HttpResponseRedirect, QueryDict
from django.shortcuts import redirect, render
from django.views.decorators.debug import sensitive_post_parameters
from django.views.decorators.http import (
    require_http_methods,
    require_POST,
    require_safe,
)

from clusters import actions, queries
from clusters.core.errors import (
    ConflictError,
    IdempotencyError,
    Problem,
    SpecError,
)
from clusters.core.etcd.topology import MAX_SIZE, SIZES
from clusters.core.hosts.publishing import (
    NO_TLS,
    host_address_problems,
)
from clusters.core.hosts.validation import PUBLISHED_BEYOND_LOOPBACK
from clusters.core.keys import extract_certificates
from clusters.core.provisioning.defaults import DEFAULT_FLAGS
from clusters.core.provisioning.fields import CA_FIELDS
from clusters.core.request import ClusterRequest, StoreRequest
from clusters.core.text import say
from clusters.queries import CheckView
from clusters.queries.hosts.candidates import host_candidates
from clusters.queries.provisioning.names import free_store_name
from clusters.queries.texts import translate
from clusters.web.migration_links import (
    SOURCE,
    remember_new_target,
    target_form_context,
)
from clusters.web.parameters import text_param
from clusters.web.provisioning.discovery_section import non_empty_values
from clusters.web.provisioning.forms import UNTICKED
from clusters.web.provisioning.plan_form import plan_differences, request_digest
from clusters.web.provisioning.proposals import (
    Proposal,
    bind_form,
    evaluate_form,
    initial_form_data,
)
from clusters.web.provisioning.store_links import return_from_store, store_form_url
from clusters.web.responses import (
    INVALID,
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
)
from clusters.web.who_connects import SHOWN_DEFAULTS

EVEN_SIZES = tuple(size for size in range(1, MAX_SIZE) if size not in SIZES)


@sensitive_post_parameters(*CA_FIELDS)
@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def create(request: HttpRequest) -> HttpResponse:
    """Show the form with its plan, or handle the button that was pressed."""
    if request.method != "POST":
        return _render_form(request, evaluate_form(initial_form_data(request.GET)))
    intent = request.POST.get("intent", "")
    if intent == "plan":
        return _render_form(request, evaluate_form(request.POST))
    handlers = {
        "check": _check_without_script,
        "make_store": _handle_create_store,
        "open_store_form": _open_store_form,
    }
    return handlers.get(intent, _handle_create)(request)


@sensitive_post_parameters(*CA_FIELDS)
@require_POST
@handle_panel_errors
def preview(request: HttpRequest) -> HttpResponse:
    """Render the live preview beside the form."""
    proposal = evaluate_form(request.POST)
    context = {"proposal": proposal, **target_form_context(request, proposal.plan)}
    return render(request, "clusters/_preview.html", context)


@sensitive_post_parameters(*CA_FIELDS)
@require_POST
@handle_panel_errors
def start_check(request: HttpRequest) -> HttpResponse:
    """Start the preflight check of a plan's hosts."""
    proposal = evaluate_form(request.POST)
    context = {"check": _start_check(request, proposal), "proposal": proposal}
    return render(request, "clusters/_check.html", context)


@require_safe
@handle_panel_errors
def check(request: HttpRequest, check_id: UUID) -> HttpResponse:
    """Render the check's findings so far."""
    view = queries.check_view(check_id)
    return render(request, "clusters/_check.html", {"check": view})


def _check_without_script(request: HttpRequest) -> HttpResponse:
    """Reload the page with the findings so far, for browsers without JavaScript.

    A new check starts if there is none or the last one was already shown as done.
    """
    proposal = evaluate_form(request.POST)
    if proposal.check is None or request.POST.get("checked") == "done":
        proposal.check = _start_check(request, proposal)
    return _render_form(request, proposal)


def _start_check(request: HttpRequest, proposal: Proposal) -> CheckView | None:
    if proposal.plan is None:
        return None
    started = actions.start_check(
        get_actor(request),
        proposal.plan.spec,
        ports_may_move=proposal.plan.ports_may_move,
    )
    return queries.check_view(started.pk)


def _handle_create_store(request: HttpRequest) -> HttpResponse:
    """Create a discovery store and show the form again in the meantime."""
    proposal = evaluate_form(request.POST)
    try:
        return _create_store(request, proposal)
    except SpecError as error:
        errors = [translate(problem.text) for problem in error.problems]
        proposal.form.add_error("discovery.store", errors)
        return _render_form(request, proposal, status=INVALID)
    except ConflictError as error:
        return _render_form(
            request, proposal, status=error_status(error), conflict=error_context(error)
        )


def _create_store(request: HttpRequest, proposal: Proposal) -> HttpResponseRedirect:
    """Create a store for the chosen mode; the redirect carries the form's values."""
    store_request = _store_request(proposal, text_param(request.POST, "network", 200))
    key = f"{text_param(request.POST, 'key')}-{store_request.protocol}"
    try:
        operation_id = str(
            actions.create_managed_store(get_actor(request, key), store_request).pk
        )
    except IdempotencyError:  # double click: already being created
        operations = (store.operation for store in proposal.discovery.fitting)
        operation_id = next(filter(None, operations), "")
    values = _form_values(request, proposal)
    return HttpResponseRedirect(return_from_store(request, values, operation_id))


def _open_store_form(request: HttpRequest) -> HttpResponseRedirect:
    """Open the form of a store that suits this cluster; it leads back here."""
    proposal = evaluate_form(request.POST)
    host = proposal.candidates.get(next(iter(proposal.chosen), ""))
    url = store_form_url(
        _form_values(request, proposal),
        protocol=proposal.discovery.card.protocol,
        host=host.name if host else "",
        network=text_param(request.POST, "network", 200),
        bind_address=host.address if host and proposal.store_is_published else "",
    )
    return HttpResponseRedirect(url)


def _form_values(request: HttpRequest, proposal: Proposal) -> str:
    """Return the query string that restores the form."""
    data = request.POST.copy()
    for name in DEFAULT_FLAGS:
        data[name] = data.get(name) or UNTICKED
    data["ca_certificate"] = extract_certificates(data.get("ca_certificate", ""))
    data.pop("ca_key", None)  # never in a URL
    values = non_empty_values(data, [*proposal.form.fields, *SHOWN_DEFAULTS, SOURCE])
    return urlencode(values, doseq=True)


def _store_request(proposal: Proposal, network: str) -> StoreRequest:
    """Return a store on the first host, on its address if other machines need it.

    A store has no TLS. Accepting `no_tls` for the cluster also covers its store.
    """
    chosen = [
        proposal.candidates[n] for n in proposal.chosen if n in proposal.candidates
    ]
    accepted = (*proposal.accepted, proposal.form.data.get("accept_store"))
    store = StoreRequest(
        name=free_store_name(),
        protocol=proposal.discovery.card.protocol,
        host=next(iter(proposal.chosen), ""),
        network=network,
        accept=(NO_TLS,) if NO_TLS in accepted else (),
    )
    if not proposal.store_is_published:
        return store
    problems = tuple(host_address_problems(chosen[:1]))
    if problems or not store.accept:
        raise SpecError(problems or [_store_without_tls_problem(chosen[0].address)])
    return replace(
        store, bind_address=chosen[0].address, accept=(PUBLISHED_BEYOND_LOOPBACK,)
    )


def _store_without_tls_problem(address: str) -> Problem:
    text = say(
        "The store will publish its ports on {address} without TLS. It holds only the "
        "members' names and addresses. Restrict it in the firewall, and accept this "
        "warning.",
        address=address,
    )
    return Problem(field="hosts", code=NO_TLS, text=text, can_accept=True)


def _handle_create(request: HttpRequest) -> HttpResponse:
    candidates = host_candidates()
    form, _who = bind_form(request.POST, candidates)
    if not form.is_valid():
        return _render_form(request, evaluate_form(request.POST), status=INVALID)
    cluster_request = form.to_request()
    actor = get_actor(request, text_param(request.POST, "key"))
    try:
        operation = actions.create_cluster(
            actor,
            cluster_request,
            previewed=_previewed_fingerprint(request.POST, cluster_request),
        )
    except SpecError as error:
        return _render_form(request, _reevaluate(request.POST, error), status=INVALID)
    except IdempotencyError as error:
        fresh = {"key": str(uuid4()), "conflict": error_context(error)}
        return _render_form(
            request, evaluate_form(request.POST), status=error_status(error), **fresh
        )
    except ConflictError as error:
        return _render_conflict(request, error)
    remember_new_target(request, operation)
    return redirect("operation", operation_id=operation.pk)


def _previewed_fingerprint(data: QueryDict, cluster_request: ClusterRequest) -> str:
    """Return the shown plan's fingerprint, or "" if the values changed since."""
    same = data.get("answers") == request_digest(cluster_request)
    return text_param(data, "previewed") if same else ""


def _reevaluate(data: QueryDict, error: SpecError) -> Proposal:
    """Validate again, falling back to the failed attempt's problems if none remain."""
    proposal = evaluate_form(data)
    if not proposal.problem_fields:
        proposal.form.add_problems(error.problems)
    return proposal


def _render_conflict(request: HttpRequest, error: ConflictError) -> HttpResponse:
    proposal = evaluate_form(request.POST)
    changed: tuple[Any, ...] = ()
    if error.code == "plan_changed" and proposal.plan:
        changed = plan_differences(request.POST.get("seen", ""), proposal.plan)
    return _render_form(
        request,
        proposal,
        status=error_status(error),
        conflict=error_context(error),
        differences=changed,
    )


def _render_form(
    request: HttpRequest, proposal: Proposal, *, status: int = 200, **more: Any
) -> HttpResponse:
    key = request.POST.get("key") or str(uuid4())
    context = {
        "proposal": proposal,
        "check": proposal.check,
        "key": key,
        **target_form_context(request, proposal.plan),
        "is_refused": status == INVALID,
        "odd_sizes": SIZES,
        "even_sizes": EVEN_SIZES,
        **more,
    }
    return render(request, "clusters/form.html", context, status=status)
