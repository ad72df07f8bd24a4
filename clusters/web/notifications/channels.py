"""Pages to list, add, change, test and remove notification channels."""

from collections.abc import Callable
from functools import partial
from uuid import UUID

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import get_language
from django.utils.translation import gettext as _
from django.views.decorators.debug import sensitive_post_parameters
from django.views.decorators.http import (
    require_http_methods,
    require_POST,
    require_safe,
)

from clusters import actions
from clusters.actions.notifications.channels import ChannelRequest, SavedChannel
from clusters.core.errors import SpecError
from clusters.queries.notifications.channels import (
    ChannelRow,
    channel_list,
    channel_row,
    delivery_log,
)
from clusters.queries.notifications.heartbeat import heartbeat_row
from clusters.queries.notifications.wording import absolute_link
from clusters.web.notifications.forms import ChannelForm
from clusters.web.responses import (
    get_actor,
    handle_panel_errors,
    is_partial_request,
    refusal_status,
    requires,
)
from clusters.web.single_submission import single_submission

_FORM_METHODS = ["GET", "HEAD", "POST"]


@require_safe
@handle_panel_errors
def overview(request: HttpRequest) -> HttpResponse:
    """List the channels, failing ones first, and show the heartbeat."""
    actions.authorize_notifications(get_actor(request))
    context = {
        "channels": sorted(channel_list(), key=lambda row: row.state != "failing"),
        "heartbeat": heartbeat_row(),
        "public_url": absolute_link(""),
    }
    template = "_list.html" if is_partial_request(request) else "list.html"
    return render(request, f"channels/{template}", context)


@require_safe
@handle_panel_errors
def detail(request: HttpRequest, channel_id: UUID) -> HttpResponse:
    """Show a channel's state and its delivery log."""
    actions.authorize_notifications(get_actor(request))
    context = {"channel": channel_row(channel_id), "log": delivery_log(channel_id)}
    template = "_detail.html" if is_partial_request(request) else "detail.html"
    return render(request, f"channels/{template}", context)


@sensitive_post_parameters("url")
@require_http_methods(_FORM_METHODS)
@requires(actions.add_channel)
def add(request: HttpRequest) -> HttpResponse:
    actor = get_actor(request)
    if request.method == "POST":
        save = partial(actions.add_channel, actor)
        return _submit(request, ChannelForm(request.POST), save)
    form = ChannelForm(initial={"language": get_language(), "enabled": True})
    return render(request, "channels/form.html", {"form": form})


@sensitive_post_parameters("url")
@require_http_methods(_FORM_METHODS)
@requires(actions.change_channel)
def edit(request: HttpRequest, channel_id: UUID) -> HttpResponse:
    actor = get_actor(request)
    channel = channel_row(channel_id)
    shown = ChannelForm.base_fields.keys() - {"url"}
    form = ChannelForm(
        request.POST if request.method == "POST" else None,
        initial={name: getattr(channel, name) for name in shown},
    )
    if form.is_bound:
        save = partial(actions.change_channel, actor, channel_id)
        return _submit(request, form, save, channel)
    return render(request, "channels/form.html", {"form": form, "channel": channel})


def _submit(
    request: HttpRequest,
    form: ChannelForm,
    save: Callable[[ChannelRequest], SavedChannel],
    channel: ChannelRow | None = None,
) -> HttpResponse:
    if form.is_valid():
        try:
            return _show_saved(request, save(form.to_request()))
        except SpecError as error:
            form.add_problems(error.problems)
    context = {"form": form, "channel": channel}
    status = refusal_status(form.edit)
    return render(request, "channels/form.html", context, status=status)


def _show_saved(request: HttpRequest, saved: SavedChannel) -> HttpResponse:
    """Show a new secret without a redirect: it exists only in this response."""
    if saved.secret is None:
        messages.success(request, _("Channel saved. Send a test to check it."))
        return redirect("channel", saved.id)
    context = {"channel": channel_row(saved.id), "secret": saved.secret}
    return render(request, "channels/secret.html", context)


@require_POST
@single_submission("channel", shows_secret=False)
@handle_panel_errors
def send_test(request: HttpRequest, channel_id: UUID) -> HttpResponse:
    actions.send_test_notification(get_actor(request), channel_id)
    return redirect("channel", channel_id)


@require_http_methods(_FORM_METHODS)
@single_submission("channel")
@requires(actions.replace_channel_secret)
def replace_secret(request: HttpRequest, channel_id: UUID) -> HttpResponse:
    """Ask for confirmation, then show the new signing secret."""
    actor = get_actor(request)
    if request.method == "POST":
        return _show_saved(request, actions.replace_channel_secret(actor, channel_id))
    return render(request, "channels/secret.html", {"channel": channel_row(channel_id)})


@require_http_methods(_FORM_METHODS)
@requires(actions.remove_channel)
def remove(request: HttpRequest, channel_id: UUID) -> HttpResponse:
    """Ask for confirmation, then remove the channel."""
    actor = get_actor(request)
    channel = channel_row(channel_id)
    if request.method != "POST":
        return render(request, "channels/remove.html", {"channel": channel})
    actions.remove_channel(actor, channel_id)
    message = _("Removed {name} from the panel.").replace("{name}", channel.name)
    messages.success(request, message)
    return redirect("channels")
