"""Response serializers for users and API tokens."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    IntegerField,
    ListField,
)

from clusters.api.responses.base import Answer

_ROLE = "`viewer`, `operator` or `admin`."


class PanelUserAnswer(Answer):
    """A user of the panel."""

    name = CharField()
    role = CharField(help_text=_ROLE)
    is_active = BooleanField()
    has_password = BooleanField()
    has_second_factor = BooleanField()
    uses_oidc = BooleanField()
    last_login = DateTimeField(allow_null=True)
    created_at = DateTimeField()
    token_count = IntegerField()


class PasswordLinkAnswer(Answer):
    """The page on which a user sets a password."""

    password_link = CharField(
        help_text="It works once. It is not stored, and never returned again."
    )


class NewPanelUserAnswer(PanelUserAnswer, PasswordLinkAnswer):
    """A new user, who has no password yet."""


class ApiTokenAnswer(Answer):
    """An API token, without its secret part."""

    key = CharField(help_text="The beginning of the token, which identifies it.")
    name = CharField()
    user = CharField()
    read_only = BooleanField()  # type: ignore[assignment]
    clusters = ListField(
        child=CharField(),
        allow_null=True,
        help_text="The existing clusters that it is limited to. Null: all clusters.",
    )
    created_at = DateTimeField()
    expires_at = DateTimeField(allow_null=True)
    last_used = DateTimeField(allow_null=True)
    is_expired = BooleanField()


class NewApiTokenAnswer(ApiTokenAnswer):
    """A new API token."""

    token = CharField(help_text="It is not stored, and never returned again.")


class IdentityAnswer(Answer):
    """The user and the token of this request."""

    user = CharField()
    role = CharField(help_text=f"{_ROLE} The token may have fewer rights.")
    token = ApiTokenAnswer(allow_null=True, help_text="Null for a browser session.")
