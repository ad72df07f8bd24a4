"""The answers of a create that did not succeed, back in the form they came from."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode
from uuid import UUID

from django.http import QueryDict
from django.urls import reverse
from django.utils.translation import gettext_lazy as _

from clusters.core.act import Offer
from clusters.core.diagnosis.causes import Remedy
from clusters.core.request import ClusterRequest
from clusters.core.request_fields import CLUSTER_FIELDS, FieldKind
from clusters.core.revisions import CANNOT_RAISE
from clusters.core.writes import WRITES_BLOCKED
from clusters.models import Operation
from clusters.models.operation import Kind
from clusters.queries import OperationProgress, cluster_page, store_list
from clusters.web.meeting_fields import PREFIX
from clusters.web.option_form import as_lines
from clusters.web.restore_links import keep_revision_url
from clusters.web.words import Words

# These are sent once for each value.
_SEVERAL = ("hosts", "accept")


def answers_of_operation(operation_id: str) -> QueryDict:
    """What was asked; nothing when there is no such create."""
    data = QueryDict(mutable=True)
    try:
        wanted = Operation.objects.filter(pk=UUID(operation_id), kind=Kind.CREATE)
    except ValueError:
        return data
    found = wanted.first()
    if found is not None and found.request:
        _fill_in(data, ClusterRequest.from_json(found.request))
    return data


def _fill_in(data: QueryDict, request: ClusterRequest) -> None:
    for name, row in CLUSTER_FIELDS.items():
        value = getattr(request, name)
        if name not in _SEVERAL:
            _say(data, name, _written(row.kind, value))
        elif value:
            data.setlist(name, list(value))
    for option, value in request.options.items():
        _say(data, f"options.{option}", value)
    for name, answer in request.as_json()["discovery"].items():
        _say(data, f"{PREFIX}{name}", _joined(answer))


def _written(kind: FieldKind, value: Any) -> Any:
    """As its field takes it."""
    match kind:
        case FieldKind.ALIASES:
            pairs = (
                (member, name) for member, names in value.items() for name in names
            )
            return ", ".join(f"{member}={name}" for member, name in pairs)
        case FieldKind.LABELS:
            return as_lines(value)
        case FieldKind.FLAG:
            return "on" if value else ""
        case _:
            return _joined(value)


def _say(data: QueryDict, name: str, value: Any) -> None:
    if value is True or value is False:
        data[name] = str(value).lower()
    elif value:
        data[name] = str(value)


def _joined(value: Any) -> Any:
    return ", ".join(map(str, value)) if isinstance(value, list | tuple) else value


@dataclass(frozen=True, kw_only=True, slots=True)
class Link:
    """A way out: what it leads to, and where that is."""

    words: Words
    address: str


def ways_out(operation: OperationProgress) -> tuple[Link, ...]:
    """What can be done about a failed operation, other than a retry."""
    if operation.code == WRITES_BLOCKED and operation.cluster_exists:
        return tuple(_to_more_space(operation.cluster))
    if operation.code == CANNOT_RAISE and operation.can_retry:
        words = _("Continue without raising the revision…")
        return (Link(words=words, address=keep_revision_url(operation)),)
    if operation.kind != Kind.CREATE or not operation.can_retry:
        return ()
    return (*_to_stores(operation), _form_again(operation))


def _to_more_space(name: str) -> Iterator[Link]:
    """While the database is still full."""
    act = cluster_page(name).next_act
    if act is None or act.offer not in {Offer.FREE_SPACE, Offer.RAISE_QUOTA}:
        return
    options = reverse("cluster_options", args=[name])
    if act.offer == Offer.RAISE_QUOTA:
        options += f"?options.quota_backend_bytes={act.quota}"
    else:
        address = reverse("cluster_free_space", args=[name])
        yield Link(words=_("Compact and defragment…"), address=address)
    yield Link(words=_("Raise quota…"), address=options)


def _form_again(operation: OperationProgress) -> Link:
    request = Operation.objects.values_list("request", flat=True).get(pk=operation.id)
    address = f"{reverse('cluster_create')}?{urlencode({'from': operation.id})}"
    if request.get("serves"):
        address = f"{reverse('store_new')}?{urlencode(_of_store(request))}"
    return Link(words=_("Edit and try again"), address=address)


def _of_store(request: Mapping[str, Any]) -> dict[str, str]:
    known = ("name", "version", "network", "volume", "image")
    answers = {name: request.get(name, "") for name in known}
    answers["protocol"] = request["serves"]
    answers["host"] = next(iter(request.get("hosts", ())), "")
    return {name: value for name, value in answers.items() if value}


def _to_stores(operation: OperationProgress) -> Iterator[Link]:
    """By the remedy of the failure, or by what it was about."""
    remedy = operation.remedy
    if remedy == Remedy.MAKE_STORE or operation.code.startswith("service_"):
        yield Link(words=_("Create a discovery store"), address=reverse("store_new"))
    elif remedy == Remedy.OPEN_STORE or operation.code.startswith("store_"):
        yield Link(words=_("Open the store"), address=_store(operation))


def _store(operation: OperationProgress) -> str:
    known = {store.name for store in store_list()}
    targets = (step.target for step in operation.steps if step.target in known)
    name = next(targets, "")
    return reverse("store", args=[name]) if name else reverse("stores")
