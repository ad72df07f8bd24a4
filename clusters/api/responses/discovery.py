"""Response serializers for discovery stores, tokens and bootstrap modes."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    IntegerField,
    ListField,
)

from clusters.api.responses.base import Answer
from clusters.api.responses.clusters import VerdictAnswer


class RegistrationAnswer(Answer):
    """A member that registered with a token."""

    member_id = CharField(help_text="Hexadecimal.")
    name = CharField()
    peer_urls = ListField(child=CharField())


class TokenAnswer(Answer):
    """A discovery token: one token, one cluster, one attempt."""

    id = CharField()
    mode = CharField(help_text="discovery_v2, discovery_public or discovery_v3.")
    store = CharField(help_text="Empty for a public service or a deleted store.")
    place = CharField(help_text="Store or service that issued the token.")
    address = CharField(
        help_text="The complete discovery URL (v2, public) or the token (v3)."
    )
    size = IntegerField()
    state = CharField(
        help_text="asked, fresh, in_use, used, burnt, refused or expired."
    )
    problem = CharField(help_text="Why it cannot be used.")
    cluster = CharField(help_text="Empty if no cluster of this panel uses it.")
    operation = CharField(
        allow_null=True, help_text="ID of the operation that uses the token."
    )
    is_own = BooleanField(help_text="A user supplied the token.")
    registrations = RegistrationAnswer(many=True, help_text="In order of registration.")
    created_by = CharField()
    created_at = DateTimeField()
    expires_at = DateTimeField(allow_null=True)
    seen_at = DateTimeField(allow_null=True)


class StoreRowAnswer(Answer):
    """One discovery store in a list. Credentials are never shown."""

    name = CharField()
    protocol = CharField(help_text="v2 or v3.")
    is_managed = BooleanField(help_text="True if the panel runs the store.")
    host = CharField()
    version = CharField()
    network = CharField()
    volume = CharField()
    client_port = IntegerField(allow_null=True, help_text="Port published on the host.")
    peer_port = IntegerField(allow_null=True)
    member_url = CharField(help_text="URL for members.")
    panel_url = CharField(help_text="URL for the panel.")
    usable = BooleanField(allow_null=True, help_text="Null until the first check.")
    code = CharField()
    reason = CharField(help_text="Why it cannot be used.")
    cure = CharField(help_text="Recommended action.")
    has_login = BooleanField(help_text="The panel logs in with a user and a password.")
    has_tls = BooleanField()
    anonymous = BooleanField(help_text="Anyone can get tokens through /new.")
    fresh_tokens = IntegerField()
    needed_by = ListField(
        child=CharField(),
        help_text="Clusters whose members may be registering at the moment.",
    )
    verdict = VerdictAnswer(
        allow_null=True, help_text="State of a store that the panel runs."
    )
    operation = CharField(
        allow_null=True, help_text="ID of the running operation, if any."
    )
    seen_at = DateTimeField(allow_null=True)
    created_at = DateTimeField()


class StoreAnswer(StoreRowAnswer):
    """One discovery store with its newest tokens."""

    generation = IntegerField(allow_null=True)
    created_by = CharField()
    tokens = TokenAnswer(many=True)


class GridCellAnswer(Answer):
    """Whether a bootstrap mode works with an etcd minor version."""

    mode = CharField()
    version = CharField(help_text="The newest patch of the minor version.")
    code = CharField(help_text="Empty if it works.")
    reason = CharField(help_text="Why it does not work.")
