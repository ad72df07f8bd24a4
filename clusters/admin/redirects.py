"""Admin actions that link from the selected row to a page of the panel."""

from collections.abc import Iterable
from typing import Any

from django.contrib import admin, messages
from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponseRedirect
from django.shortcuts import redirect
from django.utils.functional import lazy
from django.utils.translation import gettext as _

from clusters.core.members.declaration import ClusterAction
from clusters.models import Member
from clusters.queries.texts import translate


def page_link(url_name: str, label: Any, permissions: list[str] | None = None) -> Any:
    """Return an admin action that redirects to a page of one cluster or member."""

    @admin.action(description=label, permissions=permissions)
    def link(
        _admin: Any, request: HttpRequest, selected: QuerySet
    ) -> HttpResponseRedirect | None:
        match list(selected[:2]):
            case [Member() as member]:
                return redirect(url_name, name=member.cluster.name, member=member.name)
            case [cluster]:
                return redirect(url_name, name=cluster.name)
            # The next member may go down only after the previous one serves again.
            case [Member(), _]:
                messages.error(request, _("Choose one member at a time."))
            case _:
                messages.error(request, _("Choose one cluster at a time."))
        return None

    link.__name__ = url_name
    return link


def cluster_page_action(url_name: str, label: Any) -> Any:
    """Return a link for users who may change clusters."""
    return page_link(url_name, label, permissions=["change"])


def action_links(actions: Iterable[ClusterAction], *, per_member: bool) -> list[Any]:
    """Return the links to the pages of the actions on members, or on clusters."""
    # Member rows are read-only here, so nobody has their change permission.
    link = page_link if per_member else cluster_page_action
    return [
        link(action.url_name, lazy(translate, str)(action.label))
        for action in actions
        if action.per_member == per_member
    ]
