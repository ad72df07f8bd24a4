"""Discovery token admin: view registrations and revoke tokens."""

from django.contrib import admin
from django.db.models import QuerySet
from django.http import HttpRequest
from django.utils.html import format_html_join
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters import actions
from clusters.admin.action_helpers import get_actor, row_action
from clusters.admin.columns import column, created_column
from clusters.admin.links import row_link
from clusters.admin.readonly import ReadOnlyAdmin, format_stored_text
from clusters.models import DiscoveryToken
from clusters.models.discovery_token import TokenState
from clusters.models.roles import is_viewer


@admin.register(DiscoveryToken)
class DiscoveryTokenAdmin(ReadOnlyAdmin):
    """Read-only admin for tokens, each valid for one attempt of one cluster."""

    list_display = (
        "what",
        "state",
        "place",
        "mode",
        "registered",
        "cluster_name",
        "created",
    )
    list_filter = ("state", "mode", "store")
    search_fields = ("address", "place", "cluster_name", "id")
    date_hierarchy = "created_at"
    list_select_related = ("store", "operation")
    actions = ("burn",)
    fields = (
        "address",
        "mode",
        "of_store",
        "place",
        "size",
        "state",
        "why",
        "requester",
        "cluster_name",
        "of_operation",
        "is_own",
        "reached_as",
        "created_by",
        "created_at",
        "expires_at",
        "seen_at",
    )

    of_store = column(_("discovery store"), "store", row_link)
    of_operation = column(_("operation"), "operation", row_link)
    why = column(_("problem"), "problem", format_stored_text)
    created = created_column

    @row_action(_("Revoke"), permission="burn")
    def burn(self, request: HttpRequest, token: DiscoveryToken) -> str:
        revoked = actions.discard_token(get_actor(request), token.pk)
        return gettext("Revoked: %s") % revoked

    def get_queryset(self, request: HttpRequest) -> QuerySet[DiscoveryToken]:
        """Hide unused tokens from viewers, since a token lets members register."""
        rows: QuerySet[DiscoveryToken] = super().get_queryset(request)
        return rows.exclude(state=TokenState.FRESH) if is_viewer(request.user) else rows

    def has_burn_permission(self, request: HttpRequest) -> bool:
        return request.user.has_perm("clusters.change_discoverytoken")

    @admin.display(description=_("URL or token"), ordering="address")
    def what(self, token: DiscoveryToken) -> str:
        """Return the last path segment; the full URL is too wide for the list."""
        return str(token).rpartition("/")[2]

    @admin.display(description=_("registered"))
    def registered(self, token: DiscoveryToken) -> str:
        known = {"count": len(token.registrations), "size": token.size}
        return gettext("%(count)s of %(size)s") % known

    @admin.display(description=_("registered members"))
    def requester(self, token: DiscoveryToken) -> str:
        rows = (
            (row["name"], row["member_id"], ", ".join(row["peer_urls"]))
            for row in token.registrations
        )
        return format_html_join("", "<p><b>{}</b> {} {}</p>", rows) or "-"
