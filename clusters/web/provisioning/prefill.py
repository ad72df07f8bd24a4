"""Refill the create form from a failed operation, and link to other remedies."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode
from uuid import UUID

from django.http import HttpRequest, QueryDict
from django.urls import reverse
from django.utils.translation import gettext_lazy as _

from clusters.core.backups.revisions import CANNOT_RAISE
from clusters.core.etcd.default_options import without_default_options
from clusters.core.health.diagnosis.causes import CauseFix
from clusters.core.health.write_blockers import WRITES_BLOCKED
from clusters.core.provisioning.defaults import DEFAULT_FLAGS
from clusters.core.provisioning.fields import CLUSTER_FIELDS, FieldKind
from clusters.core.reconfiguration.wal_replay import (
    MARKED_REMOVED,
    SIZE_FOR_REPLACEMENT,
)
from clusters.core.request import ClusterRequest
from clusters.core.spec import BootstrapMode
from clusters.forms import option_texts
from clusters.models import Cluster, HandedOverCluster, Operation, Snapshot, Store
from clusters.models.operation import OperationKind, OperationState
from clusters.queries import OperationProgress, cluster_page, store_list
from clusters.queries.backups.point_in_time import find_point_in_time_snapshot
from clusters.queries.members.wal_replay import find_members_to_replace
from clusters.web.backups.restore_links import keep_revision_url
from clusters.web.labels import LazyText
from clusters.web.option_forms import format_field_value
from clusters.web.provisioning.discovery_fields import PREFIX
from clusters.web.provisioning.forms import TICKED, UNTICKED
from clusters.web.provisioning.store_links import find_cluster_form_url, store_form_url

# These are sent once for each value.
_MULTI_VALUE_FIELDS = ("hosts", "accept")
# A create fails with these if the discovery token that the user gave is unusable.
_TOKEN_CODES = frozenset({"token_used", "token_size", "token_unknown"})
_CREATED = (OperationKind.CREATE, OperationState.SUCCEEDED)
# The operations that lead from members marked as removed to an upgrade.
_CURES = {
    (OperationKind.REPLACE, OperationState.SUCCEEDED),
    (OperationKind.RESIZE, OperationState.SUCCEEDED),
}


def form_data_from_operation(operation_id: str) -> QueryDict:
    """Return the form data of a create operation; empty if there is none."""
    data = QueryDict(mutable=True)
    try:
        creates = Operation.objects.filter(
            pk=UUID(operation_id), kind=OperationKind.CREATE
        )
    except ValueError:
        return data
    found = creates.first()
    if found is not None and found.request:
        _fill_in(data, ClusterRequest.from_json(found.request))
        for name in ("token", "url") if found.code in _TOKEN_CODES else ():
            data.pop(f"{PREFIX}{name}", None)
    return data


def needs_new_token(operation: OperationProgress) -> bool:
    """Return whether a retry would only repeat the unusable token of a create."""
    if operation.kind != OperationKind.CREATE or operation.code not in _TOKEN_CODES:
        return False
    request = Operation.objects.values_list("request", flat=True).get(pk=operation.id)
    discovery = request.get("discovery", {})
    return bool(discovery.get("token") or discovery.get("url"))


def create_form_url(request: ClusterRequest) -> str:
    """Return the URL of the create form with a request's values."""
    _fill_in(data := QueryDict(mutable=True), request)
    return f"{reverse('cluster_create')}?{data.urlencode()}"


def _fill_in(data: QueryDict, request: ClusterRequest) -> None:
    for name, row in CLUSTER_FIELDS.items():
        value = getattr(request, name)
        if name not in _MULTI_VALUE_FIELDS:
            _set_value(data, name, _field_value(row.kind, value))
        elif value:
            data.setlist(name, list(value))
    for name in DEFAULT_FLAGS:
        data.setdefault(name, UNTICKED)
    for option, value in option_texts(without_default_options(request.options)).items():
        _set_value(data, f"options.{option}", value)
    for name, setting in request.as_json()["discovery"].items():
        _set_value(data, f"{PREFIX}{name}", _joined(setting))


def _field_value(kind: FieldKind, value: Any) -> Any:
    """Format a request value for its form field."""
    match kind:
        case FieldKind.ALIASES:
            pairs = (
                (member, name) for member, names in value.items() for name in names
            )
            return ", ".join(f"{member}={name}" for member, name in pairs)
        case FieldKind.LABELS:
            return format_field_value(value)
        case FieldKind.FLAG:
            return TICKED if value else ""
        case _:
            return _joined(value)


def _set_value(data: QueryDict, name: str, value: Any) -> None:
    if value is True or value is False:
        data[name] = str(value).lower()
    elif value:
        data[name] = str(value)


def _joined(value: Any) -> Any:
    return ", ".join(map(str, value)) if isinstance(value, list | tuple) else value


@dataclass(frozen=True, kw_only=True, slots=True)
class Link:
    """A link to a remedy: its label and URL."""

    words: LazyText
    address: str
    is_primary: bool = False


def remedy_links(operation: OperationProgress) -> tuple[Link, ...]:
    """Return links to the next steps after an operation, other than a retry."""
    if operation.kind == OperationKind.POINT_IN_TIME and operation.is_over:
        return tuple(_point_in_time_links(operation))
    if operation.code == WRITES_BLOCKED and operation.cluster_exists:
        return tuple(_space_links(operation.cluster))
    if operation.code == CANNOT_RAISE and operation.can_retry:
        label = _("Continue without raising the revision…")
        address = keep_revision_url(operation)
        return (Link(words=label, address=address),) if address else ()
    if operation.kind != OperationKind.CREATE or not operation.can_retry:
        return (
            *_hand_over_links(operation),
            *_final_snapshot_links(operation),
            *_marked_member_links(operation),
        )
    return (*_store_links(operation), *_edit_links(operation))


def new_store_links(request: HttpRequest, operation: OperationProgress) -> list[Link]:
    """Return the link from the creation of a store to the form of a cluster."""
    if address := find_cluster_form_url(request, operation.id):
        return [Link(words=_("Back to the new cluster"), address=address)]
    if (operation.kind, operation.state) != _CREATED:
        return []
    stores = Store.objects.filter(cluster__operations=UUID(operation.id))
    return [
        Link(
            words=_("Create a cluster with this store"),
            address=reverse(
                "cluster_create",
                query={"bootstrap": f"discovery_{protocol}", f"{PREFIX}store": name},
            ),
        )
        for name, protocol in stores.values_list("name", "protocol")
    ]


def _hand_over_links(operation: OperationProgress) -> Iterator[Link]:
    is_gone = (
        operation.kind == OperationKind.DISCONNECT and not operation.cluster_exists
    )
    if is_gone and HandedOverCluster.objects.filter(name=operation.cluster).exists():
        words = _("Connect it as an external cluster…")
        yield Link(words=words, address=reverse("cluster_connect"))


def _final_snapshot_links(operation: OperationProgress) -> Iterator[Link]:
    if not (operation.final_snapshot and operation.is_over):
        return
    address = reverse("snapshot_restore", args=[operation.final_snapshot])
    yield Link(words=_("Restore the final snapshot…"), address=address)
    address = reverse("snapshots", query={"cluster": operation.cluster})
    yield Link(words=_("Show snapshots"), address=address)


def _marked_member_links(operation: OperationProgress) -> Iterator[Link]:
    """Yield the next step toward an upgrade that marked members stand in the way of."""
    is_cure = (operation.kind, operation.state) in _CURES
    if not is_cure and operation.code != MARKED_REMOVED:
        return
    cluster = Cluster.objects.filter(operations=UUID(operation.id)).first()
    if cluster is None or (names := find_members_to_replace(cluster)) is None:
        return
    if not names:
        address = reverse("cluster_upgrade", args=[cluster.name])
        yield Link(words=_("Continue with the upgrade…"), address=address)
    elif cluster.to_spec().size >= SIZE_FOR_REPLACEMENT:
        address = reverse("member_replace", args=[cluster.name, names[0]])
        words = _("Replace %(name)s before the upgrade…") % {"name": names[0]}
        yield Link(words=words, address=address)


def _point_in_time_links(operation: OperationProgress) -> Iterator[Link]:
    if row := find_point_in_time_snapshot(operation.id):
        address = reverse("snapshot_restore_keys", args=[row.id])
        yield Link(words=_("Compare keys…"), address=address)
        address = reverse("snapshot_restore", args=[row.id])
        yield Link(words=_("Restore…"), address=address)
    if operation.cluster_exists:
        address = reverse("snapshot_rewind", args=[operation.cluster])
        yield Link(words=_("Choose another time…"), address=address)


def _space_links(name: str) -> Iterator[Link]:
    """Yield the link to the first remedy while the database is full."""
    shortage = cluster_page(name).shortage
    if shortage and (remedy := shortage.remedies[0]).link:
        yield Link(words=remedy.link_label, address=remedy.link)


def _edit_links(operation: OperationProgress) -> Iterator[Link]:
    request = Operation.objects.values_list("request", flat=True).get(pk=operation.id)
    if request.get("clone") or request.get("snapshot"):  # the create form has no data
        yield from _copy_links(request)
        return
    if request.get("wants_auth"):  # the create form would drop the password
        yield Link(words=_("Import the file again"), address=reverse("cluster_import"))
        return
    address = f"{reverse('cluster_create')}?{urlencode({'from': operation.id})}"
    if request.get("serves"):
        address = f"{reverse('store_new')}?{urlencode(_store_form_values(request))}"
    if needs_new_token(operation):
        yield Link(words=_("Use a new token…"), address=address, is_primary=True)
    else:
        yield Link(words=_("Edit and try again"), address=address)


def _copy_links(request: Mapping[str, Any]) -> Iterator[Link]:
    """Yield the form of a clone or a restore, if its source still exists."""
    label = _("Choose other settings…")
    if clone := request.get("clone"):
        for source in Cluster.objects.filter(pk=clone["cluster_uuid"]):
            yield Link(
                words=label, address=reverse("cluster_clone", args=[source.name])
            )
        return
    for row in Snapshot.objects.filter(key=request["snapshot"], deleted_at=None):
        address = f"{reverse('snapshot_restore', args=[row.pk])}?goal=copy"
        if point := request.get("point"):
            query = {"goal": "copy", "revision": point["revision"], "history": row.pk}
            page = reverse("cluster_restore", args=[row.cluster_name])
            address = f"{page}?{urlencode(query)}"
        yield Link(words=label, address=address)


def _store_form_values(request: Mapping[str, Any]) -> dict[str, str]:
    known = ("name", "version", "network", "volume", "image")
    values = {name: request.get(name, "") for name in known}
    values["protocol"] = request["serves"]
    values["host"] = next(iter(request.get("hosts", ())), "")
    return {name: value for name, value in values.items() if value}


def _store_links(operation: OperationProgress) -> Iterator[Link]:
    """Yield a link to create or open a store, by the failure's remedy or code."""
    remedy = operation.remedy
    if remedy == CauseFix.MAKE_STORE or operation.code.startswith("service_"):
        mode = form_data_from_operation(operation.id).get("bootstrap")
        protocol = "v3" if mode == BootstrapMode.DISCOVERY_V3 else "v2"
        address = store_form_url(urlencode({"from": operation.id}), protocol=protocol)
        yield Link(words=_("Create a discovery store"), address=address)
    elif remedy == CauseFix.OPEN_STORE or operation.code.startswith("store_"):
        yield Link(words=_("Open the store"), address=_store_url(operation))


def _store_url(operation: OperationProgress) -> str:
    known = {store.name for store in store_list()}
    targets = (step.target for step in operation.steps if step.target in known)
    name = next(targets, "")
    return reverse("store", args=[name]) if name else reverse("stores")
