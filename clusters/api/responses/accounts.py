"""Response serializers for users and API tokens."""

from rest_framework.serializers import CharField

from clusters.actions.accounts.token_listing import Identity
from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.account_details import TokenDetails, UserDetails

_ROLE = "`viewer`, `operator` or `admin`."


@derived_from(UserDetails)
class PanelUserAnswer(Answer):
    """A user of the panel."""

    role = described(_ROLE)
    is_suspended = described(
        "Inactive only until a login with a mapped OpenID Connect group. Setting "
        "`is_active` to false also refuses that login."
    )


class PasswordLinkAnswer(Answer):
    """The page on which a user sets a password."""

    password_link = CharField(
        help_text="It works once. It is not stored, and never returned again."
    )


class NewPanelUserAnswer(PanelUserAnswer, PasswordLinkAnswer):
    """A new user, who has no password yet."""


@derived_from(TokenDetails)
class ApiTokenAnswer(Answer):
    """An API token, without its secret part."""

    key = described("The beginning of the token, which identifies it.")
    clusters = described(
        "The existing clusters that it is limited to. Null: all clusters."
    )
    is_suspended = described(
        "Refused since the panel was restored, until `etcdpanel token confirm`."
    )
    is_paused = described("Refused until its user logs in with OpenID Connect again.")
    pauses_at = described("30 days after that login. Null for a local account.")
    made_with = described("The `key` of the token that created it, if one did.")


class NewApiTokenAnswer(ApiTokenAnswer):
    """A new API token."""

    token = CharField(help_text="It is not stored, and never returned again.")


@derived_from(Identity)
class IdentityAnswer(Answer):
    """The user and the token of this request."""

    user = CharField()
    role = described(f"{_ROLE} The token may have fewer rights.")
    token = ApiTokenAnswer(allow_null=True, help_text="Null for a browser session.")
