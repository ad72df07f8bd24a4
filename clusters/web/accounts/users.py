"""User management pages, for superusers."""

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

from clusters import actions
from clusters.actions.accounts.named_users import UserChange, update_user
from clusters.actions.accounts.users import UserRequest
from clusters.actions.submission import AccessLevel, authorize
from clusters.core.errors import ConflictError, SpecError
from clusters.queries.account_details import api_tokens
from clusters.queries.accounts import user_list, user_row
from clusters.queries.advisory import collect_advisory
from clusters.queries.login_methods import (
    login_methods,
    oidc_user_ids,
    second_factor_user_ids,
)
from clusters.queries.revocations import describe_others_tokens
from clusters.queries.texts import translate
from clusters.web.accounts.forms import ConfirmForm, UserForm
from clusters.web.refusals import flash_advisory
from clusters.web.responses import (
    INVALID,
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
    refusal_status,
    requires,
)


@require_safe
@handle_panel_errors
def users(request: HttpRequest) -> HttpResponse:
    """List all users with their roles."""
    authorize(get_actor(request), AccessLevel.MANAGE_USERS)
    context = {
        "users": user_list(),
        "oidc_users": oidc_user_ids(),
        "second_factor_users": second_factor_user_ids(),
    }
    return render(request, "users/list.html", context)


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.create_user)
def create(request: HttpRequest) -> HttpResponse:
    """Create a user and show the link for choosing a password."""
    form = UserForm(request.POST or None)
    if request.method == "POST" and form.is_valid():
        try:
            wanted = UserRequest(**form.cleaned_data)
            created = actions.create_user(get_actor(request), wanted)
            if not created.is_active:
                return redirect("users")
            return _render_password_link(request, created.pk)
        except SpecError as error:
            form.add_spec_error(error)
    status = INVALID if form.errors else 200
    return render(request, "users/new.html", {"form": form}, status=status)


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.change_user)
def user(request: HttpRequest, user_id: int) -> HttpResponse:
    """Show or change a user's name, role and active flag; list their API tokens."""
    found = user_row(user_id)
    initial = {"name": found.name, "role": found.role, "is_active": found.is_enabled}
    form = UserForm(request.POST if request.method == "POST" else None, initial=initial)
    conflict, status = None, 200
    if request.method == "POST" and form.is_valid():
        try:
            change = UserChange(**form.changed_values)
            with collect_advisory() as notes:
                changed = update_user(get_actor(request), found.name, change)
            message = _("Saved {name}.").replace("{name}", changed.name)
            messages.success(request, message)
            flash_advisory(request, notes)
            return redirect("users")
        except SpecError as error:
            form.add_spec_error(error)
        except ConflictError as error:
            conflict, status = error_context(error), error_status(error)
    context = {
        "found": found,
        "form": form,
        "conflict": conflict,
        "methods": login_methods(user_id),
        "tokens": api_tokens(user_id),
    }
    if form.errors or form.edit.conflicts:
        status = refusal_status(form.edit)
    return render(request, "users/detail.html", context, status=status)


@require_POST
@handle_panel_errors
def new_password_link(request: HttpRequest, user_id: int) -> HttpResponse:
    """Show a new one-time link for setting the user's password."""
    return _render_password_link(request, user_id)


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.delete_user)
def delete(request: HttpRequest, user_id: int) -> HttpResponse:
    """Show the consequences, and delete the user once the name is typed."""
    found = user_row(user_id)
    form = ConfirmForm(request.POST if request.method == "POST" else None)
    conflict, status = None, 200
    if request.method == "POST" and form.is_valid():
        confirm = form.cleaned_data["confirm"]
        try:
            actions.delete_user(get_actor(request), user_id, confirm=confirm)
            message = _("Deleted {name}.").replace("{name}", found.name)
            messages.success(request, message)
            return redirect("users")
        except SpecError as error:
            form.add_spec_error(error)
            status = INVALID
        except ConflictError as error:
            conflict, status = error_context(error), error_status(error)
    context = {"found": found, "form": form, "conflict": conflict}
    context["others_tokens"] = translate(describe_others_tokens(user_id))
    return render(request, "users/delete.html", context, status=status)


def _render_password_link(request: HttpRequest, user_id: int) -> HttpResponse:
    """Render the link instead of redirecting: it exists only in this response."""
    number, token = actions.password_link(get_actor(request), user_id)
    path = reverse("set_password", args=[number, token])
    context = {
        "found": user_row(user_id),
        "link": request.build_absolute_uri(path),
    }
    return render(request, "users/link.html", context)
