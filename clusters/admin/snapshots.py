"""Snapshot admin: view, pin, verify, download and delete snapshots."""

from django.contrib import admin, messages
from django.contrib.admin.views.main import ChangeList
from django.db.models import QuerySet
from django.http import HttpRequest
from django.template.defaultfilters import filesizeformat
from django.urls import reverse
from django.utils.html import format_html
from django.utils.safestring import SafeString
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters import actions, queries
from clusters.admin.action_helpers import get_actor, row_action
from clusters.admin.columns import column
from clusters.admin.readonly import ReadOnlyAdmin, format_json, format_time
from clusters.core.backups.manifest import Manifest, describe_agreement, reason_label
from clusters.models import Snapshot
from clusters.queries.backups.destinations import deletion_warnings
from clusters.queries.backups.snapshots import snapshot_rows
from clusters.queries.texts import translate


@admin.register(Snapshot)
class SnapshotAdmin(ReadOnlyAdmin):
    """Admin for the snapshot index. Only the worker changes the files."""

    list_display = (
        "taken",
        "cluster_name",
        "revision",
        "bytes",
        "members",
        "reason",
        "expires",
        "pinned",
        "file",
    )
    list_filter = ("pinned", "cluster_name")
    search_fields = ("cluster_name", "cluster_uuid", "key", "id")
    date_hierarchy = "taken_at"
    actions = ("pin", "unpin", "prove", "remove")
    fields = (
        "id",
        "cluster_name",
        "taken_at",
        "revision",
        "bytes",
        "members",
        "reason",
        "expires",
        "pinned",
        "key",
        "verification",
        "file",
        "way_back",
        "description",
    )

    taken = column(_("taken"), "taken_at", format_time, ordering="taken_at")
    bytes = column(_("size"), "size", filesizeformat, ordering="size")
    description = column(_("manifest"), "manifest", format_json)

    def get_queryset(self, request: HttpRequest) -> QuerySet[Snapshot]:
        rows: QuerySet[Snapshot] = super().get_queryset(request)
        return rows.filter(deleted_at=None)

    def get_changelist_instance(self, request: HttpRequest) -> ChangeList:
        """Compute the expiry once for the whole page."""
        page = super().get_changelist_instance(request)
        shown = Snapshot.objects.filter(pk__in=[row.pk for row in page.result_list])
        listed = {
            r.id: r for r in snapshot_rows(shown.prefetch_related("copies__place"))
        }
        for row in page.result_list:
            row.listed = listed.get(str(row.pk))
        return page

    def has_keep_permission(self, request: HttpRequest) -> bool:
        return request.user.has_perm("clusters.change_snapshot")

    @row_action(_("Pin"), permission="keep")
    def pin(self, request: HttpRequest, row: Snapshot) -> str:
        snapshot = actions.pin_snapshot(get_actor(request), row.pk, pinned=True)
        return gettext("%s is pinned.") % snapshot

    @row_action(_("Unpin"), permission="keep")
    def unpin(self, request: HttpRequest, row: Snapshot) -> str:
        snapshot = actions.pin_snapshot(get_actor(request), row.pk, pinned=False)
        return gettext("%s is not pinned.") % snapshot

    @row_action(_("Verify"), permission="keep")
    def prove(self, request: HttpRequest, row: Snapshot) -> str:
        operation = actions.verify_snapshot(get_actor(request), row.pk)
        return gettext("Started verifying the snapshot of %s.") % operation.cluster_name

    @row_action(_("Delete with their files"), permission="keep")
    def remove(self, request: HttpRequest, row: Snapshot) -> str:
        if deletion_warnings(row.pk):
            url = reverse("snapshot_delete", args=[row.pk])
            link = format_html('<a href="{}">{}</a>', url, gettext("Delete…"))
            messages.warning(request, format_html("“{}”: {}", row, link))
        return gettext("%s was deleted.") % actions.delete_snapshot(
            get_actor(request), row.pk
        )

    @admin.display(description=_("members"))
    def members(self, row: Snapshot) -> str:
        return translate(describe_agreement(Manifest.from_json(row.manifest)))

    @admin.display(description=_("reason"))
    def reason(self, row: Snapshot) -> str:
        return translate(reason_label(Manifest.from_json(row.manifest)))

    @admin.display(description=_("expires"))
    def expires(self, row: Snapshot) -> str:
        listed = getattr(row, "listed", None) or queries.snapshot_row(row.pk)
        return listed.expiry_note or (
            format_time(listed.expires_at)
            if listed.expires_at
            else gettext("no expiry")
        )

    @admin.display(description=_("file"))
    def file(self, row: Snapshot) -> SafeString:
        url = reverse("api:snapshot_file", args=[row.pk])
        return format_html('<a href="{}" download>{}</a>', url, gettext("Download"))

    @admin.display(description=_("test restore"))
    def verification(self, row: Snapshot) -> str:
        return queries.snapshot_row(row.pk).verification

    @admin.display(description=_("restore"))
    def way_back(self, row: Snapshot) -> SafeString:
        url = reverse("snapshot_restore", args=[row.pk])
        return format_html('<a href="{}">{}</a>', url, gettext("Restore…"))
