"""Pages to list, show, change and delete discovery stores."""

from collections.abc import Iterable
from typing import Any

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import reverse
from django.utils.translation import gettext as _
from django.views.decorators.http import (
    require_http_methods,
    require_POST,
    require_safe,
)

from clusters import actions, queries
from clusters.actions.policy import authorize_action
from clusters.core.errors import ConflictError, PanelError, Problem, SpecError
from clusters.core.etcd.topology import SIZES
from clusters.queries.discovery.stores import visible_store
from clusters.web.parameters import parse_number
from clusters.web.provisioning.store_forms import RemoveStoreForm
from clusters.web.refusals import accepted_codes, refusal_context, warnings_context
from clusters.web.responses import (
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
    is_partial_request,
    requires,
)
from clusters.web.single_submission import single_submission

_TOKEN_SIZE = 3


@require_safe
@handle_panel_errors
def store_list(request: HttpRequest) -> HttpResponse:
    """List the stores, unusable ones first with the reason."""
    template = (
        "stores/_rows.html" if is_partial_request(request) else "stores/list.html"
    )
    stores = sorted(queries.store_list(), key=lambda store: store.usable is not False)
    return render(request, template, {"stores": stores})


@require_safe
@handle_panel_errors
def store(request: HttpRequest, name: str) -> HttpResponse:
    """Show a store's state, addresses, tokens and registrations."""
    if is_partial_request(request):
        return render(request, "stores/_live.html", _store_context(request, name))
    return render(request, "stores/detail.html", _store_context(request, name))


@require_POST
@handle_panel_errors
def check_store(request: HttpRequest, name: str) -> HttpResponse:
    """Have a worker check the store now."""
    actions.check_store(get_actor(request), name)
    messages.success(request, _("Checking the store now."))
    return redirect("store", name=name)


@require_POST
@handle_panel_errors
def set_anonymous(request: HttpRequest, name: str) -> HttpResponse:
    """Allow or forbid anonymous requests for tokens."""
    is_open = request.POST.get("anonymous") == "on"
    actions.change_store(get_actor(request), name, anonymous=is_open)
    message = _("Getting a token from {name} now requires a login.")
    if is_open:
        message = _("Anyone who can reach the panel can now get tokens from {name}.")
    messages.success(request, message.replace("{name}", name))
    return redirect("store", name=name)


@require_POST
@single_submission("store", shows_secret=False)
@requires(actions.new_token)
def new_token(request: HttpRequest, name: str) -> HttpResponse:
    """Create a token and show it."""
    actor, size = get_actor(request), parse_number(request.POST.get("size", ""))
    try:
        token = actions.new_token(actor, size=size, store=name)
    except PanelError as error:
        context = {**_store_context(request, name), "token_error": error_context(error)}
        status = error_status(error)
        return render(request, "stores/detail.html", context, status=status)
    messages.success(
        request, _("Created a token for {size} members.").format(size=size)
    )
    return redirect(f"{reverse('store', args=[name])}?token={token.pk}#fresh")


@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def delete(request: HttpRequest, name: str) -> HttpResponse:
    """List what will be deleted, and delete it once the name is typed."""
    form = RemoveStoreForm(request.POST if request.method == "POST" else None)
    if request.method != "POST":
        authorize_action(get_actor(request), actions.delete_store)
        return _render_confirmation(request, name, form)
    form.is_valid()
    confirm = form.cleaned_data.get("confirm", "")
    try:
        operation = actions.delete_store(
            get_actor(request), name, confirm=confirm, accept=accepted_codes(request)
        )
    except SpecError as error:
        for text in refusal_context(error)["notes"].values():
            form.add_error("confirm", text)
        return _render_confirmation(
            request, name, form, problems=error.problems, status=error_status(error)
        )
    except ConflictError as error:
        status = error_status(error)
        return _render_confirmation(
            request, name, form, error_context(error), status=status
        )
    if operation is not None:
        return redirect("operation", operation_id=operation.pk)
    messages.success(
        request, _("Removed {name} from the panel.").replace("{name}", name)
    )
    return redirect("stores")


def _render_confirmation(
    request: HttpRequest,
    name: str,
    form: RemoveStoreForm,
    conflict: dict[str, object] | None = None,
    *,
    problems: Iterable[Problem] = (),
    status: int = 200,
) -> HttpResponse:
    found = queries.store_page(name)
    context = {
        "store": found,
        "removal": queries.preview_removal(name) if found.is_managed else None,
        "form": form,
        "conflict": conflict,
        **warnings_context(request, problems),
    }
    return render(request, "stores/delete.html", context, status=status)


def _store_context(request: HttpRequest, name: str) -> dict[str, Any]:
    found = visible_store(queries.store_page(name), request.user)
    token_id = request.GET.get("token", "")
    fresh = next((token for token in found.tokens if token.id == token_id), None)
    origin = f"{request.scheme}://{request.get_host()}"
    auth_header = "" if found.anonymous else '-H "Authorization: Bearer $TOKEN" '
    return {
        "store": found,
        "fresh": fresh,
        "sizes": SIZES,
        "size": _TOKEN_SIZE,
        "curl": f'curl {auth_header}"{origin}/new?size={_TOKEN_SIZE}"',
    }
