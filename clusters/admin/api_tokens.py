"""API token admin: create a token, show it once, and revoke it."""

from collections.abc import Iterable
from datetime import timedelta
from typing import Any, ClassVar, cast

from django import forms
from django.contrib import admin
from django.contrib.auth import get_user_model
from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse
from django.template.response import TemplateResponse
from django.utils.text import capfirst
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters import actions
from clusters.actions.accounts.api_tokens import apply_revocation
from clusters.admin.action_helpers import ActionRequest, get_actor
from clusters.admin.audit import AuditedDeletionAdmin
from clusters.core.quantities import DAY
from clusters.forms import DurationField
from clusters.models import ApiToken
from clusters.queries.revocations import find_revocation

_MAX_LIFETIME = timedelta(days=365)
_PREFIX_LENGTH = 10


class TokenForm(forms.ModelForm):
    """Form for a new token's owner, name and lifetime."""

    days = DurationField(
        unit=DAY,
        label=capfirst(_("days")),
        initial=_MAX_LIFETIME.days,
        min_value=1,
        max_value=_MAX_LIFETIME.days,
        help_text=_("Valid for this many days, at most 365."),
    )

    class Meta:
        """The action fills in the remaining fields."""

        model = ApiToken
        fields: ClassVar[list[str]] = ["user", "name"]


@admin.register(ApiToken)
class ApiTokenAdmin(AuditedDeletionAdmin):
    """Admin for API tokens. They cannot be edited, only deleted and recreated."""

    form = TokenForm
    list_display = ("name", "user", "begins", "created", "expiry", "last_used", "state")
    list_display_links = None
    list_filter = ("user", "created", "expiry")
    search_fields = ("name", "user__username", "token_key")
    date_hierarchy = "created"
    list_select_related = ("user",)

    def has_change_permission(
        self, request: HttpRequest, obj: ApiToken | None = None
    ) -> bool:
        return False

    def get_fields(self, request: HttpRequest, obj: ApiToken | None = None) -> Any:
        """Show a stored token with its expiry; only a new one has a number of days."""
        return super().get_fields(request) if obj is None else self.list_display

    def formfield_for_foreignkey(
        self, db_field: Any, request: HttpRequest, **kwargs: Any
    ) -> Any:
        """Allow only superusers to create tokens for others, to prevent escalation."""
        users = get_user_model().objects.filter(is_active=True)
        if not request.user.is_superuser:
            users = users.filter(username=request.user.get_username())
        kwargs |= {"queryset": users, "initial": request.user.pk}
        return super().formfield_for_foreignkey(db_field, request, **kwargs)

    def save_model(
        self,
        request: HttpRequest,
        obj: ApiToken,
        form: forms.ModelForm,
        change: bool,  # noqa: FBT001 (Django's signature)
    ) -> None:
        days = form.cleaned_data["days"]
        owner = obj.user.get_username()
        plain = actions.new_api_token(
            get_actor(request), obj.name, days=days, username=owner
        )
        tokens = ApiToken.objects.filter(user=obj.user, name=obj.name)
        obj.pk = tokens.latest("created").pk
        cast("ActionRequest", request).token = plain

    def response_add(
        self, request: HttpRequest, obj: ApiToken, post_url_continue: str | None = None
    ) -> HttpResponse:
        """Render the token instead of redirecting: it exists only in this response."""
        context = {
            **self.admin_site.each_context(request),
            "title": _("New token"),
            "opts": self.opts,
            "token": cast("ActionRequest", request).token,
            "name": obj.name,
        }
        return TemplateResponse(request, "admin/clusters/apitoken/made.html", context)

    def get_deleted_objects(
        self, objs: Iterable[Any], request: HttpRequest
    ) -> tuple[Any, Any, Any, list[str]]:
        """Also list what was made with the tokens."""
        tokens = list(objs)
        found = super().get_deleted_objects(tokens, request)
        deleted, counts, perms_needed, protected = found
        chosen, also = {token.token_key for token in tokens}, {}
        for revocation in filter(None, map(find_revocation, chosen)):
            for other in revocation.descendants:
                line = gettext("the token %(name)s of %(owner)s")
                also[other.key] = line % {"name": other.name, "owner": other.user}
            for name in revocation.password_links:
                line = gettext("the password link of %(name)s")
                also[f"/{name}"] = line % {"name": name}
        if lines := sorted(line for key, line in also.items() if key not in chosen):
            heading = gettext("These were made with it, and end too:")
            return [*deleted, heading, lines], counts, perms_needed, protected
        return deleted, counts, perms_needed, protected

    def delete_model(self, request: HttpRequest, obj: ApiToken) -> None:
        # It may have ended with another of the selected tokens.
        if revocation := find_revocation(obj.token_key):
            apply_revocation(get_actor(request), revocation)

    @admin.display(description=_("state"))
    def state(self, token: ApiToken) -> str:
        if token.is_suspended:
            return gettext("suspended by a restore")
        return gettext("paused until its user logs in") if token.is_paused else "-"

    @admin.display(description=_("starts with"))
    def begins(self, token: ApiToken) -> str:
        return f"{token.token_key[:_PREFIX_LENGTH]}…"

    def get_queryset(self, request: HttpRequest) -> QuerySet[ApiToken]:
        return super().get_queryset(request).order_by("-created")
