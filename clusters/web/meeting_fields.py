"""The fields of the create form that say how members meet."""

from collections.abc import Mapping
from typing import Any

from django import forms

from clusters.core.meeting_rules import FIELDS
from clusters.core.request import DiscoveryRequest
from clusters.core.request_fields import DISCOVERY_FIELDS
from clusters.core.spec import BootstrapMode
from clusters.forms import request_fields

PREFIX = "discovery."


def parse_mode(value: str) -> BootstrapMode:
    """The mode that is chosen; static when it is none that there is."""
    known = {mode.value for mode in BootstrapMode}
    return BootstrapMode(value) if value in known else BootstrapMode.STATIC


def discovery_request(mode: str, cleaned: Mapping[str, Any]) -> DiscoveryRequest:
    """What was said for this mode; what was typed for another one does not count."""
    named = FIELDS[parse_mode(mode)]
    given: dict[str, Any] = {name: cleaned[f"{PREFIX}{name}"] for name in named}
    return DiscoveryRequest(**{name: value for name, value in given.items() if value})


def discovery_fields() -> dict[str, forms.Field]:
    """A field for each of them, under the name that the desk's problems use."""
    return request_fields(DISCOVERY_FIELDS, PREFIX)
