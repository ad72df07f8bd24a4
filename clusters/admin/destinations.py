"""Backup destination admin: view their status, sync and approve them."""

from functools import partial

from django.contrib import admin
from django.db.models import QuerySet
from django.http import HttpRequest
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters import actions
from clusters.admin.action_helpers import apply_to_each, get_actor
from clusters.admin.readonly import ReadOnlyAdmin, format_stored_text
from clusters.models import Place


@admin.register(Place)
class DestinationAdmin(ReadOnlyAdmin):
    """Read-only admin; destinations are added and removed in the web UI."""

    list_display = (
        *("name", "address", "is_encrypted", "approved_for_keys"),
        *("looked_at", "why"),
    )
    fields = (
        *("name", "address", "is_encrypted", "approved_for_keys"),
        *(
            "approved_for_archives",
            "looked_at",
            "why",
            "todo",
            "created_by",
            "created_at",
        ),
    )
    actions = ("look", "approve", "withdraw")

    def has_look_permission(self, request: HttpRequest) -> bool:
        return request.user.has_perm("clusters.change_place")

    @admin.action(permissions=["look"], description=_("Check now"))
    def look(self, request: HttpRequest, queryset: QuerySet[Place]) -> None:
        def apply(destination: Place) -> str:
            actions.check_destination(get_actor(request), destination.name)
            return gettext("Checking the destination %s.") % destination

        apply_to_each(request, queryset, apply)

    def has_approve_permission(self, request: HttpRequest) -> bool:
        return bool(getattr(request.user, "is_superuser", False))

    @admin.action(permissions=["approve"], description=_("Approve for CA keys"))
    def approve(self, request: HttpRequest, queryset: QuerySet[Place]) -> None:
        apply_to_each(request, queryset, partial(_approve, request, approved=True))

    @admin.action(permissions=["approve"], description=_("Withdraw approval"))
    def withdraw(self, request: HttpRequest, queryset: QuerySet[Place]) -> None:
        apply_to_each(request, queryset, partial(_approve, request, approved=False))

    @admin.display(description=_("address"))
    def address(self, destination: Place) -> str:
        return destination.address.address

    @admin.display(description=_("reason"))
    def why(self, destination: Place) -> str:
        return format_stored_text(destination.reason)

    @admin.display(description=_("what to do"))
    def todo(self, destination: Place) -> str:
        return format_stored_text(destination.cure)


def _approve(request: HttpRequest, destination: Place, *, approved: bool) -> str:
    actions.approve_destination(get_actor(request), destination.name, approved=approved)
    return gettext("Checking the destination %s.") % destination
