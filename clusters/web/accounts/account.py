"""The user's own account page: login methods, API tokens, language and theme."""

from dataclasses import asdict
from typing import Any, cast

from django.contrib import messages
from django.contrib.auth.forms import PasswordChangeForm, SetPasswordForm
from django.contrib.auth.models import User
from django.contrib.auth.views import PasswordChangeView, PasswordResetConfirmView
from django.contrib.messages.views import SuccessMessageMixin
from django.http import HttpRequest, HttpResponse, HttpResponseBase
from django.shortcuts import redirect, render
from django.urls import reverse_lazy
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy
from django.views.decorators.http import require_http_methods, require_safe

from clusters import actions
from clusters.actions.accounts.api_tokens import preview_revocation
from clusters.actions.accounts.local_accounts import require_local_account
from clusters.actions.accounts.password_links import discard_password_link
from clusters.core.errors import ConflictError, SpecError
from clusters.models import PasswordLink
from clusters.models.roles import role_of
from clusters.queries.account_details import api_tokens
from clusters.queries.accounts import ROLES
from clusters.queries.login_methods import is_oidc_user, login_methods
from clusters.queries.revocations import describe_descendants
from clusters.queries.texts import translate
from clusters.web.accounts.token_form import TokenForm
from clusters.web.responses import INVALID, get_actor, handle_panel_errors, render_error
from clusters.web.single_submission import single_submission


@require_safe
@handle_panel_errors
def account(request: HttpRequest) -> HttpResponse:
    """Show the user's own settings."""
    return _render_account(request, TokenForm())


@require_http_methods(["GET", "HEAD", "POST"])
@single_submission("account")
@handle_panel_errors
def new_token(request: HttpRequest) -> HttpResponse:
    """Create an API token. No redirect: it exists only in this response."""
    if request.method != "POST":
        return redirect("account")
    form = TokenForm(request.POST)
    if not form.is_valid():
        return _render_account(request, form, status=INVALID)
    cleaned = form.cleaned_data
    try:
        plain = actions.new_api_token(get_actor(request), **cleaned)
    except SpecError as error:
        form.add_spec_error(error)
        return _render_account(request, form, status=INVALID)
    return _render_account(
        request, TokenForm(), fresh={"name": cleaned["name"], "token": plain}
    )


@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def revoke_token(request: HttpRequest, key: str) -> HttpResponse:
    """Show a confirmation page, then revoke the token on POST."""
    actor = get_actor(request)
    if request.method != "POST":
        context = {"revocation": preview_revocation(actor, key)}
        return render(request, "account/revoke.html", context)
    revoked = actions.revoke_api_token(actor, key)
    message = _("Revoked the token %(name)s of %(user)s.") % asdict(revoked)
    also = translate(describe_descendants(revoked))
    messages.success(request, f"{message} {also}".strip())
    if revoked.user_id != request.user.pk:
        return redirect("user", user_id=revoked.user_id)
    return redirect("account")


class _LinkForm(SetPasswordForm):
    """Saves only the password: an admin may disable the user while it is hashed."""

    def save(self, commit: bool = True) -> User:  # noqa: FBT001, FBT002 (Django's signature)
        user: User = super().save(commit=False)
        if commit:
            user.save(update_fields=["password"])
        return user


class _ChangeForm(_LinkForm, PasswordChangeForm):
    """Also asks for the current password."""


class SetPassword(SuccessMessageMixin, PasswordResetConfirmView):
    """The page behind a one-time password link issued by a superuser."""

    template_name = "registration/set_password.html"
    form_class = _LinkForm
    success_url = reverse_lazy("login")
    success_message = gettext_lazy("The password is set. Log in with it.")

    def get_user(self, uidb64: str) -> User | None:
        """Return the user if they have a link, and check the token against that."""
        user = super().get_user(uidb64)
        if user is None or not user.is_active or is_oidc_user(user.pk):
            return None
        link = PasswordLink.objects.filter(user=user).first()
        if link is None:
            return None
        self.token_generator = link.generator
        return user

    def form_valid(self, form: Any) -> HttpResponse:
        response = super().form_valid(form)
        discard_password_link(form.user)
        return response


class ChangePassword(PasswordChangeView):
    """Django's page, which accounts of OpenID Connect do not have."""

    form_class = _ChangeForm

    def dispatch(
        self, request: HttpRequest, *args: Any, **kwargs: Any
    ) -> HttpResponseBase:
        try:
            require_local_account(cast(User, request.user))
        except ConflictError as error:
            return render_error(request, error)
        return super().dispatch(request, *args, **kwargs)


def _render_account(
    request: HttpRequest,
    form: TokenForm,
    *,
    fresh: dict[str, str] | None = None,
    status: int = 200,
) -> HttpResponse:
    role, description = ROLES[role_of(request.user)]
    context = {
        "role": role,
        "role_sentence": description,
        "tokens": api_tokens(request.user.pk),
        "methods": login_methods(cast(User, request.user).pk),
        "form": form,
        "fresh": fresh,
    }
    return render(request, "account/detail.html", context, status=status)
