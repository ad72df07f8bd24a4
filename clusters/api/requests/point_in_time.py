"""The body of a request for a snapshot, which may name a past time or revision."""

import difflib
import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from django.http import RawPostDataException
from rest_framework.exceptions import ParseError, UnsupportedMediaType
from rest_framework.request import Request

from clusters.api.fields import (
    MAX_NAME_LENGTH,
    MAX_UNKNOWN_FIELDS,
    StrictCharField,
    StrictIntegerField,
    StrictSerializer,
)
from clusters.api.requests.snapshot_keys import KeySelectionBody
from clusters.api.requests.snapshots import RestoreBody
from clusters.core.backups.key_restore import KeySelection
from clusters.core.errors import Problem, field_error
from clusters.core.text import say
from clusters.queries.advisory import report_advisory
from clusters.queries.backups.point_in_time_checks import Moment

_POINT_NAMES = ("at", "revision", "time", "when", "date", "before", "until")
_POINT_PREFIXES = ("at_", "rev", "time", "point")
_NAME_IN_TEXT = re.compile(rb"(\w{1,20})[\"']?\s*[:=]")
_SEARCHED_BYTES = 1000


class TakeSnapshotBody(StrictSerializer):
    """Empty for the current data, or `at` or `revision` for an earlier moment."""

    at = StrictCharField(
        required=False,
        help_text="A time with its zone, such as `2030-01-31T14:05:30Z` or "
        "`14:05+08:00`, an age such as `10m ago`, or `latest` for the newest "
        "stored data.",
    )
    revision = StrictIntegerField(required=False)
    snapshot = StrictCharField(
        required=False,
        help_text="The ID of a snapshot, whose history is then used: for a deleted "
        "cluster whose name was reused, or after `several_histories`.",
    )


class PastRestoreBody(TakeSnapshotBody, RestoreBody, KeySelectionBody):
    """The data to restore, and one of `in_place`, `name`, `prefix` and `keys`."""

    def to_moment(self) -> Moment:
        names = self.validated_data.keys() & {"at", "revision", "snapshot"}
        moment = Moment(**{name: self.validated_data[name] for name in names})
        return moment.or_newest() if self.validated_data["name"] else moment

    def find_selection(self) -> KeySelection | None:
        """Return None if the whole cluster is to be restored."""
        values = self.validated_data
        has_keys = bool(values.keys() & {"prefix", "keys"})
        if sum((has_keys, values["in_place"], bool(values["name"]))) != 1:
            text = say("Give exactly one of in_place, name, prefix and keys.")
            raise field_error("name", "target_required", text)
        return self.to_selection() if has_keys else None


def read_snapshot_body(request: Request) -> dict[str, Any]:
    """Refuse only a body that may ask for the past: earlier releases ignored any."""
    text = b""
    with suppress(RawPostDataException):  # a session's CSRF check has parsed it
        text = request.body[:_SEARCHED_BYTES]
    try:
        names = list(request.data) if isinstance(request.data, Mapping) else []
    except ParseError, UnsupportedMediaType:
        if any(
            _means_point_in_time(name.decode()) for name in _NAME_IN_TEXT.findall(text)
        ):
            raise
        return {}
    clipped = [name[:MAX_NAME_LENGTH] for name in names[:MAX_UNKNOWN_FIELDS]]
    if {"at", "revision"}.intersection(names) or any(
        map(_means_point_in_time, clipped)
    ):
        body = TakeSnapshotBody(data=request.data)
        body.is_valid(raise_exception=True)
        return dict(body.validated_data)
    report_advisory(map(_ignored_field_warning, clipped))
    return {}


def _means_point_in_time(name: str) -> bool:
    name = name.strip().lower()
    near = difflib.get_close_matches(name, _POINT_NAMES, cutoff=0.8)
    return bool(near) or name.startswith(_POINT_PREFIXES)


def _ignored_field_warning(name: str) -> Problem:
    text = say(
        "The field {name} is unknown and was ignored. The snapshot has the "
        "current data.",
        name=name,
    )
    return Problem(
        field=name, code="field_ignored", text=text, can_accept=True, is_advisory=True
    )
