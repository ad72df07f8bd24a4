"""Request serializers for users and API tokens."""

from clusters.actions.accounts.api_tokens import DEFAULT_DAYS, MAX_CLUSTERS
from clusters.actions.accounts.named_users import DEFAULT_ROLE
from clusters.api.fields import (
    BoundedListField,
    StrictBooleanField,
    StrictCharField,
    StrictSerializer,
    UnitDurationField,
)
from clusters.api.requests.base import MAX_PAGE_SIZE, PageQuery, optional_flag
from clusters.core.quantities import DAY
from clusters.models.api_token import KEY_LENGTH

_NAME = "1 to 150 letters, digits and `@ . + - _`."
_ROLE = "`viewer`, `operator` or `admin`."
MAX_NAME_LENGTH = 150


class PanelUserBody(StrictSerializer):
    """A new user of the panel."""

    name = StrictCharField(max_length=MAX_NAME_LENGTH, help_text=_NAME)
    role = StrictCharField(default=DEFAULT_ROLE, help_text=_ROLE)


class PanelUserChangeBody(StrictSerializer):
    """Changes to a user. Omitted fields are unchanged."""

    name = StrictCharField(required=False, max_length=MAX_NAME_LENGTH, help_text=_NAME)
    role = StrictCharField(required=False, help_text=_ROLE)
    is_active = StrictBooleanField(
        required=False,
        help_text="False ends their sessions, password links and API tokens for good.",
    )


class PanelUserListQuery(PageQuery):
    """One page of users."""

    after = StrictCharField(
        default="",
        max_length=MAX_NAME_LENGTH,
        help_text="Name of the last result of the previous page.",
    )


class PanelUserDeleteQuery(StrictSerializer):
    """The confirmation of a delete."""

    confirm = StrictCharField(
        max_length=MAX_NAME_LENGTH, help_text="The user's name, as confirmation."
    )


class ApiTokenBody(StrictSerializer):
    """A new API token and its limits."""

    name = StrictCharField(help_text="What the token is for; at most 60 characters.")
    user = StrictCharField(
        source="username",
        required=False,
        max_length=MAX_NAME_LENGTH,
        help_text="Its owner. Default: you. Only an admin can name another user.",
    )
    days = UnitDurationField(
        unit=DAY, default=DEFAULT_DAYS, help_text="Days until it expires, at most 365."
    )
    read_only = optional_flag("Give it a viewer's rights.")  # type: ignore[assignment]
    clusters = BoundedListField(
        child=StrictCharField(),
        max_length=MAX_CLUSTERS,
        required=False,
        allow_null=True,
        help_text="Names of the only clusters that it can reach. Default: all.",
    )


class ApiTokenRevokeQuery(StrictSerializer):
    """The exceptions of a revocation."""

    keep = BoundedListField(
        child=StrictCharField(max_length=KEY_LENGTH),
        max_length=MAX_PAGE_SIZE,
        default=(),
        help_text="The `key` of a token that was made with it and shall stay valid, "
        "such as its successor. Repeatable.",
    )


class ApiTokenListQuery(PageQuery):
    """One page of API tokens."""

    user = StrictCharField(
        default="", max_length=MAX_NAME_LENGTH, help_text="Only this user's tokens."
    )
    after = StrictCharField(
        default="", help_text="The `key` of the last token on the previous page."
    )
