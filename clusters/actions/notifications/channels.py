"""Add, change, test and remove notification channels."""

import secrets
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

from django.db import IntegrityError, transaction
from django.db.models.functions import Now

from clusters.actions.audit import channel_tests, record_settings, subjects
from clusters.actions.enqueue import announce_request
from clusters.actions.notifications.completion import cancel_pending
from clusters.actions.notifications.composition import create_test_delivery
from clusters.actions.policy import Policy, action, atomic_action
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.core.alerts.notification import EventKind
from clusters.core.errors import ConflictError, Problem, SpecError
from clusters.core.notifications import channel_settings
from clusters.core.notifications.addresses import (
    WEBHOOK,
    ChannelAddress,
    is_http,
    normalize_url,
    parse_http_url,
)
from clusters.core.notifications.native_urls import (
    convert_native_url,
    may_be_hosted_service,
)
from clusters.core.notifications.signature import SECRET_BYTES, format_secret
from clusters.core.text import say
from clusters.models import Channel, Delivery
from clusters.models.db.clock import database_now
from clusters.models.notification import DeliveryState
from clusters.models.secrets.encryption import encrypt_fields
from clusters.queries.notifications.channels import (
    KEY_LOST,
    channel_not_found,
    find_channel,
    read_secrets,
)

Reference = str | uuid.UUID

# An Azure Logic App has the address of a Teams workflow, but takes any JSON.
_KEEP_AS_WEBHOOK = "#webhook"


@dataclass(frozen=True, kw_only=True, slots=True)
class ChannelRequest:
    """The settings of a channel. None keeps the current value, or the default."""

    name: str | None = None
    url: str | None = field(default=None, repr=False)
    min_severity: str | None = None
    language: str | None = None
    enabled: bool | None = None
    send_key_names: bool | None = None


class SavedChannel(NamedTuple):
    """`secret` is set only if a signing secret was generated; it is shown just once."""

    id: uuid.UUID
    secret: str | None


def authorize_notifications(actor: Actor) -> None:
    """Raise PanelError unless the actor may see and change channels."""
    authorize(actor, AccessLevel.MANAGE_NOTIFICATIONS)


@action("channel.add", Policy.MANAGE_NOTIFICATIONS, target="request.name")
def add_channel(actor: Actor, request: ChannelRequest) -> SavedChannel:
    """Save a channel. A worker then sends it the alerts that already fire."""
    values = _parse(request, required=("name", "url"))
    with _unique_name(), transaction.atomic():
        limit = channel_settings.MAX_CHANNELS
        if Channel.objects.count() >= limit:
            raise ConflictError(
                say("There can be at most {limit} channels.", limit=limit),
                code="too_many_channels",
                advice=say("Remove a channel first."),
            )
        channel = Channel()
        saved = _save(channel, values)
        record_settings(actor, subjects.describe_channel(channel))
        return saved


@action("channel.change", Policy.MANAGE_NOTIFICATIONS, subjects.channel)
def change_channel(
    actor: Actor, reference: Reference, request: ChannelRequest
) -> SavedChannel:
    """Change the given settings. A webhook keeps its secret when its URL changes."""
    find_channel(reference)
    values = _parse(request)
    with _unique_name(), _locked(reference) as channel:
        before = subjects.describe_channel(channel)
        is_revoked = channel.send_key_names and request.send_key_names is False
        saved = _save(channel, values)
        after = subjects.describe_channel(channel)
        record_settings(actor, after, before=before)
        if "url" in values or is_revoked or not channel.is_enabled:
            cancel_pending(channel)
        if "url" in values:
            channel.alerts.update(is_announced=False)
        _unqueue_excluded(channel)
        return saved


@atomic_action("channel.replace_secret", Policy.MANAGE_NOTIFICATIONS, subjects.channel)
def replace_channel_secret(actor: Actor, reference: Reference) -> SavedChannel:
    """Generate a new signing secret. Later attempts use only the new one."""
    with _locked(reference) as channel:
        stored = read_secrets(channel)
        if stored is None:
            raise ConflictError(KEY_LOST, code="secret_key_lost")
        if channel.service != WEBHOOK:
            text = say("Only a webhook has a signing secret.")
            raise ConflictError(text, code="not_a_webhook")
        secret = _generate_secret()
        channel.encrypted_secrets = encrypt_fields(stored | {"secret": secret})
        channel.save()
    return SavedChannel(channel.pk, secret)


@action("channel.test", Policy.MANAGE_NOTIFICATIONS, subjects.channel)
def send_test_notification(actor: Actor, reference: Reference) -> Delivery:
    """Have a worker make one attempt, even if the channel is disabled."""
    with _locked(reference) as channel:
        row = Channel.objects.filter(pk=channel.pk)
        row.update(due_at=Now())
        transaction.on_commit(partial(announce_request, channel.pk))
        waiting = channel.deliveries.filter(is_test=True, state=DeliveryState.PENDING)
        delivery = waiting.first() or create_test_delivery(channel, database_now(row))
        channel_tests.record_test_request(actor, delivery)
        return delivery


@atomic_action("channel.remove", Policy.MANAGE_NOTIFICATIONS, subjects.channel)
def remove_channel(actor: Actor, reference: Reference) -> None:
    """Remove a channel with its outbox and delivery log."""
    with _locked(reference) as channel:
        channel.delete()


def parse_channel_url(text: str) -> ChannelAddress:
    """Validate the URL of a webhook or of a service, without any connection."""
    url = normalize_url(text)
    if is_http(url):
        address = parse_http_url(url)
        converted = _convert_service_address(url)
        if converted is None:
            return address
        url = converted
    from clusters.notifications.apprise_urls import parse_apprise_url  # slow

    return parse_apprise_url(url)


def _convert_service_address(url: str) -> str | None:
    """Return the Apprise URL if a service that expects its own body has the address."""
    if url.endswith(_KEEP_AS_WEBHOOK) or not may_be_hosted_service(url):
        return None
    from clusters.notifications.apprise_urls import convert_with_apprise  # slow

    return convert_native_url(url) or convert_with_apprise(url)


def _parse(request: ChannelRequest, required: tuple[str, ...] = ()) -> dict[str, Any]:
    parsers: dict[str, Callable[[str], object]] = {
        "name": channel_settings.parse_name,
        "url": parse_channel_url,
        "min_severity": channel_settings.parse_severity,
        "language": channel_settings.parse_language,
    }
    values: dict[str, Any] = {}
    problems: list[Problem] = []
    for name, parse in parsers.items():
        given = getattr(request, name)
        try:
            if given is not None or name in required:
                values[name] = parse(given or "")
        except SpecError as error:
            problems += error.problems
    if problems:
        raise SpecError(problems)
    switches = {"is_enabled": request.enabled, "send_key_names": request.send_key_names}
    return values | {name: on for name, on in switches.items() if on is not None}


def _save(channel: Channel, values: dict[str, Any]) -> SavedChannel:
    for name in values.keys() - {"url"}:
        setattr(channel, name, values[name])
    others = Channel.objects.exclude(pk=channel.pk).values_list("name", flat=True)
    if channel.name.casefold() in map(str.casefold, others):
        raise _name_taken()
    secret = _set_address(channel, values["url"]) if "url" in values else None
    channel.needs_current_alerts, channel.due_at = True, Now()
    channel.save()
    return SavedChannel(channel.pk, secret)


def _set_address(channel: Channel, address: ChannelAddress) -> str | None:
    """Store the URL, and return the signing secret if it is new."""
    old = (read_secrets(channel) or {}).get("secret", "")
    secret = (old or _generate_secret()) if address.service == WEBHOOK else ""
    channel.encrypted_secrets = encrypt_fields({"url": address.url, "secret": secret})
    channel.service, channel.redacted_url = address.service, address.redacted
    channel.error = {}
    channel.failing_since = channel.delivered_at = channel.throttled_until = None
    return secret if secret and not old else None


def _unqueue_excluded(channel: Channel) -> None:
    """Unqueue the firing alerts that the channel's settings now exclude."""
    excluded = channel.alerts.exclude(kind=EventKind.RESOLVED)
    if channel.is_enabled:
        excluded = excluded.exclude(severity__in=(channel.min_severity, "critical"))
    excluded.update(is_queued=False)


def _generate_secret() -> str:
    return format_secret(secrets.token_bytes(SECRET_BYTES))


@contextmanager
def _locked(reference: Reference) -> Iterator[Channel]:
    row = Channel.objects.filter(pk=find_channel(reference).pk)
    with transaction.atomic():
        channel = row.select_for_update().first()
        if channel is None:
            raise channel_not_found(reference)
        yield channel


@contextmanager
def _unique_name() -> Iterator[None]:
    try:
        yield
    except IntegrityError as error:  # taken concurrently
        raise _name_taken() from error


def _name_taken() -> SpecError:
    text = say("A channel with this name exists already.")
    return channel_settings.field_error("name", "name_taken", text)
