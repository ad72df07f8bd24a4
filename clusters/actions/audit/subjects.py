"""Describe what an action applies to, from its arguments.

These run before the action has checked anything, so an argument may be invalid. Each
lists the settings that the log may show.
"""

import uuid
from collections.abc import Iterable
from contextlib import suppress
from typing import Any

from django.contrib.auth.models import User
from django.core.exceptions import ValidationError
from django.db.models import Model

from clusters.actions.audit.decorators import Arguments, Subject
from clusters.actions.audit.entries import ClusterReference
from clusters.core.errors import NotFoundError
from clusters.core.hosts.container_settings import SETTINGS as CONTAINER_SETTINGS
from clusters.models import (
    AlertRuleOverride,
    Channel,
    CheckupDismissal,
    Cluster,
    Destination,
    DiscoveryToken,
    ExternalCluster,
    Heartbeat,
    Host,
    Operation,
    Silence,
    Snapshot,
    SnapshotSchedule,
    Store,
)
from clusters.models.roles import role_of
from clusters.queries.notifications.channels import find_channel

# These need allauth's models, which `diagnose` does not install.
lazy from clusters.queries.accounts import user_row
lazy from clusters.queries.login_methods import is_oidc_user
lazy from clusters.queries.revocations import find_ending_keys

_CLUSTER_SETTINGS = (
    *("size", "version", "options", "bind_address", "network", "etcd_id"),
    *("hands_off", "replace_after", "free_space_days", "server_names", "is_protected"),
    *CONTAINER_SETTINGS,
)
_HOST_SETTINGS = (
    *("kind", "address", "image_repository", "advertise_address", "zone", "worker"),
    *("authentication", "host_key", "jump_host", "jump_host_key"),
    *("is_drained", "engine_id", "data_folder"),
)


def cluster(arguments: Arguments) -> Subject:
    name = _get_name(arguments)
    row = _find(Cluster, name=name)
    return Subject(cluster=row or name, settings=_read(row, _CLUSTER_SETTINGS))


def connection(arguments: Arguments) -> Subject:
    name = _get_name(arguments)
    row = _find(ExternalCluster, cluster__name=name)
    settings = _read(
        row, ("endpoints", "metrics_urls", "server_name", "allows_maintenance")
    )
    tunnel = {"via": row.via.name if row.via else ""} if row else {}
    return Subject(cluster=name, settings=settings | tunnel)


def schedule(arguments: Arguments) -> Subject:
    name = _get_name(arguments)
    row = _find(SnapshotSchedule, cluster__name=name)
    settings = _read(row, ("hours", "hourly", "daily", "weekly", "is_stale"))
    settings |= _read(row, ("continuous", "window_hours", "upload_seconds"))
    return Subject(cluster=name, settings=settings)


def checkup_item(arguments: Arguments) -> Subject:
    name, code = _get_name(arguments), str(arguments["code"])
    row = _find(CheckupDismissal, cluster__name=name, code=code)
    settings = {"dismissed": row is not None, **_read(row, ("severity", "fingerprint"))}
    return Subject(target=code, cluster=name, settings=settings)


def snapshot(arguments: Arguments) -> Subject:
    return describe_snapshot(arguments["snapshot_id"])


def describe_snapshot(snapshot_id: object) -> Subject:
    row = _find(Snapshot, pk=snapshot_id)
    if row is None:
        return Subject(target=str(snapshot_id))
    cluster_id = None
    if not row.manifest.get("uploaded"):  # an upload's cluster never existed here
        with suppress(ValueError):  # a manifest may come from anywhere
            cluster_id = uuid.UUID(row.cluster_uuid)
    return Subject(
        target=str(row.pk),
        cluster=ClusterReference(row.cluster_name, cluster_id),
        settings={
            **_read(row, ("pinned", "wanted_here")),
            "deleted": row.deleted_at is not None,
        },
    )


def operation(arguments: Arguments) -> Subject:
    row = _find(Operation, pk=arguments["operation_id"])
    if row is None:
        return Subject(target=str(arguments["operation_id"]))
    return Subject(
        target=row.kind,
        cluster=ClusterReference(row.cluster_name, row.cluster_id),
        operation_id=row.pk,
        settings={
            "paused": bool(row.pause_actor),
            "rolls_back_member": row.takes_back,
            "dismissed": row.dismissed_at is not None,
        },
    )


def host(arguments: Arguments) -> Subject:
    name = _get_name(arguments)
    row = _find(Host, name=name)
    hidden = _read(row, ("encrypted_credentials",))
    return Subject(target=name, settings=_read(row, _HOST_SETTINGS), hidden=hidden)


def destination(arguments: Arguments) -> Subject:
    name = _get_name(arguments)
    row = _find(Destination, name=name)
    if row is None:
        return Subject(target=name)
    where = row.address
    location: dict[str, object] = {"folder": where.address}
    if where.is_bucket:
        location = {"bucket": where.bucket, "prefix": where.prefix}
        location |= {"endpoint": where.endpoint, "region": where.region}
        location |= {"machine_identity": where.machine_identity}
    if where.is_azure:
        location["account"] = where.account
    return Subject(
        target=name,
        settings=location
        | _read(row, ("is_encrypted", "approved_for_keys", "approved_for_archives"))
        | _read(row, ("has_weekly_drill",)),
        hidden=_read(row, ("sealed_secrets",)),
    )


def store(arguments: Arguments) -> Subject:
    name = _get_name(arguments)
    names = ("protocol", "member_url", "panel_url", "anonymous")
    return Subject(target=name, settings=_read(_find(Store, name=name), names))


def discovery_token(arguments: Arguments) -> Subject:
    """Name a token by the start of its ID; its address is a secret."""
    row = _find(DiscoveryToken, pk=arguments["token_id"])
    return Subject(
        target=str(arguments["token_id"])[:8], settings=_read(row, ["state"])
    )


def channel(arguments: Arguments) -> Subject:
    try:
        return describe_channel(find_channel(arguments["reference"]))
    except NotFoundError:
        return Subject(target=str(arguments["reference"]))


def describe_channel(row: Channel) -> Subject:
    names = ("name", "service", "redacted_url", "min_severity", "language")
    return Subject(
        target=row.name,
        settings=_read(row, (*names, "is_enabled", "send_key_names")),
        hidden=_read(row, ("encrypted_secrets",)),
    )


def heartbeat(_: Arguments) -> Subject:
    row = Heartbeat.objects.first()
    hidden = _read(row, ("encrypted_url",))
    return Subject(settings=_read(row, ("redacted_url",)), hidden=hidden)


def alert_rule(arguments: Arguments) -> Subject:
    """Describe a rule's overrides; None stands for a default."""
    name = _get_name(arguments)
    row = _find(AlertRuleOverride, rule=name) or AlertRuleOverride()
    names = ("is_enabled", "threshold", "hold_seconds", "repeat_seconds")
    return Subject(target=name, settings=_read(row, names))


def silence(arguments: Arguments) -> Subject:
    row = arguments.get("result") or _find(Silence, pk=arguments.get("silence_id"))
    if row is None:
        return Subject(cluster=str(arguments.get("cluster", "")))
    settings = _read(row, ("rule", "comment", "starts_at", "ends_at"))
    settings["host"] = row.host.name if row.host else ""
    return Subject(target=str(row.pk), cluster=row.cluster, settings=settings)


def user(arguments: Arguments) -> Subject:
    result = arguments.get("result")
    row = result if isinstance(result, User) else None
    row = row or _find(User, pk=arguments.get("user_id"))
    return describe_user(row) if row else Subject(target=_get_name(arguments))


def describe_user(row: User) -> Subject:
    settings = _read(row, ("username", "is_active", "is_staff", "email"))
    settings["role"] = role_of(row).name.lower().replace("superuser", "admin")
    settings["api_tokens"] = find_ending_keys(row.pk)
    if is_oidc_user(row.pk):
        settings["is_suspended"] = user_row(row.pk).is_suspended
    return Subject(target=row.username, settings=settings)


def _get_name(arguments: Arguments) -> str:
    """Return the name of the result, which may be derived, or the requested one."""
    named = (arguments.get("result"), arguments.get("request"))
    names = (*(getattr(each, "name", "") for each in named), arguments.get("name"))
    return str(next(filter(None, names), ""))


def _find[Row: Model](model: type[Row], **lookup: object) -> Row | None:
    texts = {name: str(value) for name, value in lookup.items()}
    if not all(text.isprintable() for text in texts.values()):
        return None
    try:
        return model._default_manager.filter(**texts).first()  # noqa: SLF001 (public)
    except ValidationError, ValueError:
        return None


def _read(row: Model | None, names: Iterable[str]) -> dict[str, Any]:
    return {} if row is None else {name: getattr(row, name) for name in names}
