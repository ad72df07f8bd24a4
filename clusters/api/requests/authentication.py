"""Request serializers for etcd's authentication, users and roles."""

from typing import Any

from django.utils.translation import gettext
from rest_framework import serializers

from clusters.api.fields import (
    BoundedListField,
    StrictCharField,
    StrictSerializer,
    UnitDurationField,
)
from clusters.api.requests.base import optional_flag, optional_list
from clusters.core.auth.change import MAX_KEY_BYTES, MAX_NAME_LENGTH
from clusters.core.auth.permissions import Access, Permission, build_permission
from clusters.core.quantities import DAY
from clusters.core.tls.client_certificates import DEFAULT_DAYS

_MAX_ITEMS = 50
_ACCEPT_HELP = "Codes of the warnings to accept."


def _password(help_text: str) -> StrictCharField:
    return StrictCharField(
        required=False, allow_blank=True, write_only=True, help_text=help_text
    )


def _key(help_text: str, **options: Any) -> StrictCharField:
    return StrictCharField(
        allow_blank=True, max_length=4 * MAX_KEY_BYTES, help_text=help_text, **options
    )


def _roles(help_text: str) -> BoundedListField:
    return BoundedListField(
        child=StrictCharField(),
        max_length=_MAX_ITEMS,
        default=list,
        help_text=help_text,
    )


class AcceptQuery(StrictSerializer):
    """The warnings to accept for a removal."""

    accept = StrictCharField(
        default="",
        help_text="Codes of warnings to accept, separated by commas: "
        "`certificates_refused`, `access_remains`.",
    )


class DisableAuthBody(StrictSerializer):
    """Turn authentication off."""

    accept = optional_list(_ACCEPT_HELP)


class EnableAuthBody(DisableAuthBody):
    """Turn authentication on."""

    create_users = optional_flag(
        "Give each client certificate that would be refused a user with the role "
        "`all-keys`, which may read and write every key."
    )
    root_password = _password(
        "A password for the user root, which the panel does not keep. It replaces an "
        "existing one."
    )


class NewEtcdUserBody(StrictSerializer):
    """A new etcd user."""

    name = StrictCharField(
        max_length=MAX_NAME_LENGTH,
        help_text="For a client with a certificate, the certificate's name.",
    )
    password = _password("At most 72 bytes. Required unless `no_password` is true.")
    no_password = optional_flag("The user authenticates only by a client certificate.")
    roles = _roles("Roles to grant.")
    accept = optional_list(_ACCEPT_HELP)


class EtcdUserChangeBody(StrictSerializer):
    """Changes to an etcd user."""

    password = _password("A new password.")
    grant = _roles("Roles to grant.")
    revoke = _roles("Roles to revoke.")
    accept = optional_list(_ACCEPT_HELP)


class PermissionBody(StrictSerializer):
    """Access to a key, a prefix or a range."""

    access = serializers.ChoiceField(
        choices=[access.value for access in Access],
        default=Access.READWRITE.value,
        help_text="What is allowed. Ignored when revoking.",
    )
    key = _key("UTF-8 text, with `\\xNN` for any byte and `\\\\` for a backslash.")
    prefix = optional_flag("All keys that begin with `key`, which may be empty.")
    range_end = _key("The first key after the range; `\\x00` for none.", default="")

    def validate(self, attrs: dict[str, Any]) -> Permission:
        if attrs["prefix"] and attrs["range_end"]:
            message = gettext("Give either a prefix or the end of a range.")
            raise serializers.ValidationError({"range_end": [message]})
        end = attrs.pop("range_end")
        return build_permission(**attrs, end=end)


def _permissions(help_text: str) -> BoundedListField:
    return BoundedListField(
        child=PermissionBody(), max_length=_MAX_ITEMS, default=list, help_text=help_text
    )


class NewEtcdRoleBody(StrictSerializer):
    """A new etcd role."""

    name = StrictCharField(max_length=MAX_NAME_LENGTH, help_text="Name of the role.")
    permissions = _permissions("Permissions to grant.")
    accept = optional_list(_ACCEPT_HELP)


class EtcdRoleChangeBody(StrictSerializer):
    """Changes to an etcd role."""

    grant = _permissions("Permissions to grant; each replaces one on the same keys.")
    revoke = _permissions("Permissions to revoke.")
    accept = optional_list(_ACCEPT_HELP)


class NewApplicationBody(StrictSerializer):
    """A new application."""

    name = StrictCharField(
        max_length=MAX_NAME_LENGTH, help_text="The name of its etcd user and role."
    )
    prefix = _key("What its keys begin with. By default, `/NAME/`.", required=False)
    login = StrictCharField(
        required=False,
        help_text="`certificate`, the default with TLS, or `password`. With TLS, a "
        "password is for HTTP clients (curl, Patroni), and comes with a gateway "
        "certificate.",
    )
    days = UnitDurationField(
        unit=DAY, default=DEFAULT_DAYS, help_text="Lifetime of the certificate in days."
    )
    accept = optional_list(_ACCEPT_HELP)
