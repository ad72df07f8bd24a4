"""Admin of notification channels, their deliveries and the heartbeat."""

from django.contrib import admin
from django.db.models import Model
from django.http import HttpRequest
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters import actions
from clusters.actions.notifications.channels import ChannelRequest
from clusters.admin.action_helpers import get_actor, row_action
from clusters.admin.columns import column
from clusters.admin.readonly import ReadOnlyAdmin, format_stored_text
from clusters.models import Channel, Delivery, Heartbeat


class _SuperuserAdmin(ReadOnlyAdmin):
    """Visible only to superusers, whatever permissions others have."""

    reason = column(_("reason"), "error", format_stored_text)

    def has_module_permission(self, request: HttpRequest) -> bool:
        return self.has_view_permission(request)

    def has_view_permission(
        self, request: HttpRequest, obj: Model | None = None
    ) -> bool:
        return bool(getattr(request.user, "is_superuser", False))


@admin.register(Channel)
class ChannelAdmin(_SuperuserAdmin):
    """Channels are added, edited and removed in the web UI."""

    list_display = ("name", "service", "redacted_url", "is_enabled", "reason")
    fields = (
        *("name", "service", "redacted_url", "min_severity", "language", "is_enabled"),
        *("send_key_names", "delivered_at", "failing_since", "reason", "created_at"),
    )
    actions = ("send_test", "enable", "disable")

    @row_action(_("Send a test"), permission="view")
    def send_test(self, request: HttpRequest, channel: Channel) -> str:
        actions.send_test_notification(get_actor(request), channel.pk)
        return gettext("Sending a test to %s.") % channel

    @row_action(_("Enable channels"), permission="view")
    def enable(self, request: HttpRequest, channel: Channel) -> str:
        return _set_enabled(request, channel, enabled=True)

    @row_action(_("Disable channels"), permission="view")
    def disable(self, request: HttpRequest, channel: Channel) -> str:
        return _set_enabled(request, channel, enabled=False)


def _set_enabled(request: HttpRequest, channel: Channel, *, enabled: bool) -> str:
    change = ChannelRequest(enabled=enabled)
    actions.change_channel(get_actor(request), channel.pk, change)
    return gettext("Saved the channel %s.") % channel


@admin.register(Delivery)
class DeliveryAdmin(_SuperuserAdmin):
    """The delivery logs of all channels."""

    list_display = ("message", "channel", "state", "attempts", "reason", "created_at")
    list_filter = ("state", "channel")
    list_select_related = ("channel",)
    fields = ("uuid", *list_display, "alert_count", "attempted_at")

    message = column(_("Message"), "title", format_stored_text)


@admin.register(Heartbeat)
class HeartbeatAdmin(_SuperuserAdmin):
    """The heartbeat is set in the web UI."""

    list_display = fields = ("redacted_url", "requested_at", "succeeded_at", "reason")
