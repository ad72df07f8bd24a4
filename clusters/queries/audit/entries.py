"""List the audit entries that a user may read, newest first."""

import json
import re
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple, Protocol

from django.contrib.auth.models import User
from django.db.models import Q, QuerySet

from clusters.models import ApiToken, AuditEntry, Cluster, Operation
from clusters.models.audit import Outcome
from clusters.models.operation import OperationState
from clusters.queries.audit.filters import INTERFACES, AuditFilter

CURSOR = re.compile(r"^([0-9]{1,17})-([0-9]{1,18})$")

_MIGRATION = "migration."
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)
_INTERFACE_NAMES: Mapping[str, str] = {via: name for name, via in INTERFACES.items()}
_CONTROLS = ("operation.cancel", "operation.dismiss", "operation.pause")


class Reader(Protocol):
    """The parts of an `Actor` that decide what it may read."""

    @property
    def user(self) -> User | None: ...
    @property
    def token(self) -> ApiToken | None: ...
    @property
    def is_admin(self) -> bool: ...
    @property
    def is_viewer(self) -> bool: ...


class SettingChange(NamedTuple):
    """One setting as text; an empty side means that the entry has no such value."""

    name: str
    old: str
    new: str


@dataclass(frozen=True, kw_only=True, slots=True)
class AuditRow:
    """An entry as every interface shows it."""

    id: int
    time: datetime
    user: str
    token: str
    address: str
    interface: str
    action: str
    cluster: str
    cluster_id: uuid.UUID | None
    cluster_deleted: bool
    target: str
    outcome: str
    code: str
    operation: uuid.UUID | None
    old: Mapping[str, Any]
    new: Mapping[str, Any]
    operation_state: str

    @property
    def has_failed_later(self) -> bool:
        """Return whether the request started an operation that has failed."""
        is_accepted = self.outcome == Outcome.SUCCEEDED
        is_failed = self.operation_state == OperationState.FAILED
        # Pausing or dismissing an operation succeeds whatever becomes of it.
        return is_accepted and is_failed and not self.action.startswith(_CONTROLS)

    @property
    def changes(self) -> list[SettingChange]:
        return [
            SettingChange(name, _format(self.old, name), _format(self.new, name))
            for name in sorted({*self.old, *self.new})
        ]


def audit_list(
    reader: Reader, selection: AuditFilter, *, before: str = "", limit: int = 50
) -> tuple[list[AuditRow], str | None]:
    """Return the page after the cursor `before`, and the cursor of the next page."""
    entries = _visible_entries(reader).filter(selection.as_condition())
    if selection.target and _is_limited(reader):
        entries = entries.exclude(action__startswith=_MIGRATION)
    if position := CURSOR.fullmatch(before):
        moment = _EPOCH + int(position[1]) * _MICROSECOND
        # A range and an exclusion use the index; the equivalent OR would not.
        entries = entries.filter(at__lte=moment)
        entries = entries.exclude(at=moment, pk__gte=int(position[2]))
    found = list(entries[: limit + 1])
    rows = _build_rows(reader, found[:limit])
    if len(found) <= limit:
        return rows, None
    return rows, f"{(rows[-1].time - _EPOCH) // _MICROSECOND}-{rows[-1].id}"


def operation_entries(reader: Reader, operation_id: uuid.UUID) -> list[AuditRow]:
    """Return the entries about an operation: its request, pauses and cancellation."""
    name = Operation.objects.filter(pk=operation_id).values("cluster_name")[:1]
    entries = _visible_entries(reader).filter(cluster_name=name)
    return _build_rows(reader, list(entries.filter(operation_id=operation_id)[:50]))


def _visible_entries(reader: Reader) -> QuerySet[AuditEntry]:
    """Return all entries for an admin, and for others their own.

    An operator also gets those about clusters. A viewer does not, because they name
    keys. A token that is limited to clusters gets only entries about those.
    """
    entries: QuerySet[AuditEntry] = AuditEntry.objects.all()
    if reader.is_admin or reader.user is None:
        return entries
    if reader.token is not None:
        entries = reader.token.load_scope().filter(entries, "cluster_id")
    own = Q(user_id=reader.user.pk)
    return entries.filter(own if reader.is_viewer else own | ~Q(cluster_name=""))


def _build_rows(reader: Reader, entries: Sequence[AuditEntry]) -> list[AuditRow]:
    ids = {entry.cluster_id for entry in entries if entry.cluster_id}
    deleted = ids - set(Cluster.objects.filter(pk__in=ids).values_list("pk", flat=True))
    operations = {entry.operation_id for entry in entries if entry.operation_id}
    states: dict[uuid.UUID | None, str] = dict(
        Operation.objects.filter(pk__in=operations).values_list("pk", "state")
    )
    own_id = reader.user.pk if reader.user else None
    rows = [
        AuditRow(
            id=entry.pk,
            time=entry.at,
            user=entry.user_name,
            token=entry.token_name,
            address=entry.address if reader.is_admin or entry.user_id == own_id else "",
            interface=_INTERFACE_NAMES.get(entry.via, entry.via),
            action=entry.action,
            cluster=entry.cluster_name,
            cluster_id=entry.cluster_id,
            cluster_deleted=entry.cluster_id in deleted,
            target=entry.target,
            outcome=entry.outcome,
            code=entry.code,
            operation=entry.operation_id,
            old=entry.old,
            new=entry.new,
            operation_state=states.get(entry.operation_id, ""),
        )
        for entry in entries
    ]
    return list(map(_hide_other_cluster, rows)) if _is_limited(reader) else rows


def _is_limited(reader: Reader) -> bool:
    return reader.token is not None and reader.token.is_limited


def _hide_other_cluster(row: AuditRow) -> AuditRow:
    """An entry about one cluster of a migration names the other."""
    return replace(
        row,
        target="" if row.action.startswith(_MIGRATION) else row.target,
        new={name: value for name, value in row.new.items() if name != "migration"},
    )


def _format(settings: Mapping[str, Any], name: str) -> str:
    if name not in settings:
        return ""
    value = settings[name]
    is_text = value and isinstance(value, str)
    return str(value) if is_text else json.dumps(value, ensure_ascii=False)
