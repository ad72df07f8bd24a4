"""The discovery fields of the create form."""

from collections.abc import Mapping
from typing import Any

from django import forms

from clusters.core.discovery.validation import FIELDS
from clusters.core.provisioning.fields import DISCOVERY_FIELDS
from clusters.core.request import DiscoveryRequest
from clusters.core.spec import BootstrapMode
from clusters.forms import request_fields

PREFIX = "discovery."


def parse_mode(value: str) -> BootstrapMode:
    """Return the bootstrap mode, defaulting to static for an unknown value."""
    known = {mode.value for mode in BootstrapMode}
    return BootstrapMode(value) if value in known else BootstrapMode.STATIC


def discovery_request(mode: str, cleaned: Mapping[str, Any]) -> DiscoveryRequest:
    """Build the request from this mode's fields, ignoring those of other modes."""
    named = FIELDS[parse_mode(mode)]
    given: dict[str, Any] = {name: cleaned[f"{PREFIX}{name}"] for name in named}
    return DiscoveryRequest(**{name: value for name, value in given.items() if value})


def discovery_fields() -> dict[str, forms.Field]:
    """Return the form fields, named as in the action's validation problems."""
    return request_fields(DISCOVERY_FIELDS, PREFIX)
