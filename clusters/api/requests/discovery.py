"""Request serializers for discovery settings, stores and tokens."""

from collections.abc import Iterator, Mapping
from typing import Any

from django.utils.translation import gettext as _
from rest_framework import serializers
from rest_framework.exceptions import ErrorDetail

from clusters.api.fields import (
    StrictBooleanField,
    StrictIntegerField,
    StrictSerializer,
    body_fields,
)
from clusters.api.requests.base import PageQuery, optional_text, text_parameter
from clusters.core.discovery_config import StoreAccess
from clusters.core.provisioning.fields import (
    ACCESS_FIELDS,
    DISCOVERY_FIELDS,
    EXTERNAL_STORE_FIELDS,
    MANAGED_STORE_FIELDS,
    STORE_FIELDS,
)
from clusters.core.request import StoreRequest

_EXTERNAL = (*EXTERNAL_STORE_FIELDS, *ACCESS_FIELDS)


class DiscoveryBody(StrictSerializer):
    """How members find each other. Each bootstrap mode takes only its own fields."""

    def get_fields(self) -> dict[str, Any]:
        return body_fields(DISCOVERY_FIELDS, required=False)


class StoreBody(StrictSerializer):
    """A discovery store: a new one that the panel runs on `host`, or an existing one at
    `member_url`. Fields of both together are refused."""

    def get_fields(self) -> dict[str, Any]:
        named = {"name": STORE_FIELDS["name"]}
        return {
            **body_fields(STORE_FIELDS),
            **body_fields(named, required=True),
            **body_fields(ACCESS_FIELDS, write_only=True),
        }

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        given = {name for name, value in self.initial_data.items() if value}
        errors = dict(_mixed_field_errors(given))
        if errors:
            raise serializers.ValidationError(errors)
        return attrs

    def as_request(self) -> StoreRequest:
        given: Mapping[str, Any] = self.validated_data
        plain = {name: given[name] for name in given if name not in ACCESS_FIELDS}
        access = StoreAccess(**{name: given[name] for name in ACCESS_FIELDS})
        return StoreRequest(
            **{**plain, "accept": tuple(plain["accept"])}, access=access
        )


def _mixed_field_errors(given: set[str]) -> Iterator[tuple[str, ErrorDetail]]:
    """Yield errors for fields that mix a managed store with an external one."""
    external = [name for name in _EXTERNAL if name in given]
    if not external:
        return
    if "member_url" not in given:
        text = _("Required for an existing store.")
        yield "member_url", ErrorDetail(text, code="required")
    text = _("Only for a store that the panel runs. Remove this field or member_url.")
    for name in MANAGED_STORE_FIELDS:
        if name in given:
            yield name, ErrorDetail(text, code="store_mixed")


class StoreChangeBody(StrictSerializer):
    """Changes to a discovery store."""

    anonymous = StrictBooleanField(
        help_text="Anyone who reaches the panel can get tokens through /new."
    )


class StoreDeleteQuery(StrictSerializer):
    """Confirmation for deleting a discovery store."""

    confirm = text_parameter(
        "The store's name again, as confirmation. Required.", max_length=100
    )
    accept = text_parameter(
        "Codes of warnings to accept, separated by commas.", max_length=300
    )


class TokenListQuery(PageQuery):
    """Filters and pagination for the token list."""

    store = text_parameter("Only tokens of this store.", max_length=40)
    before = serializers.UUIDField(
        required=False, help_text="The last token on the previous page."
    )


class NewQuery(StrictSerializer):
    """The public discovery service's parameters, plus the store to use."""

    size = serializers.IntegerField(default=3, help_text="Number of members.")
    store = text_parameter(
        "A v2 discovery store that the panel runs. Empty: any.", max_length=40
    )


class TokenBody(StrictSerializer):
    """A new token in a store that the panel runs."""

    store = optional_text("Name of the store. Empty: any v2 discovery store.")
    size = StrictIntegerField(default=3, help_text="Number of voting members.")
