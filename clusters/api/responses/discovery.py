"""Response serializers for discovery stores, tokens and bootstrap modes."""

from clusters.api.responses.base import Answer
from clusters.api.responses.clusters import VerdictAnswer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.discovery.modes import GridCell
from clusters.queries.discovery.stores import StorePage, StoreRow
from clusters.queries.discovery.tokens import RegistrationRow, TokenRow


@derived_from(RegistrationRow)
class RegistrationAnswer(Answer):
    """A member that registered with a token."""

    member_id = described("Hexadecimal.")


@derived_from(TokenRow)
class TokenAnswer(Answer):
    """A discovery token: one token, one cluster, one attempt."""

    mode = described("discovery_v2, discovery_public or discovery_v3.")
    store = described("Empty for a public service or a deleted store.")
    place = described("Store or service that issued the token.")
    address = described("The complete discovery URL (v2, public) or the token (v3).")
    state = described("asked, fresh, in_use, used, burnt, refused or expired.")
    problem = described("Why it cannot be used.")
    cluster = described("Empty if no cluster of this panel uses it.")
    operation = described("ID of the operation that uses the token.")
    is_own = described("A user supplied the token.")
    registrations = RegistrationAnswer(many=True, help_text="In order of registration.")


@derived_from(StoreRow)
class StoreRowAnswer(Answer):
    """One discovery store in a list. Credentials are never shown."""

    protocol = described("v2 or v3.")
    is_managed = described("True if the panel runs the store.")
    client_port = described("Port published on the host.")
    member_url = described("URL for members.")
    panel_url = described("URL for the panel.")
    usable = described("Null until the first check.")
    reason = described("Why it cannot be used.")
    cure = described("Recommended action.")
    has_login = described("The panel logs in with a user and a password.")
    anonymous = described("Anyone can get tokens through /new.")
    needed_by = described("Clusters whose members may be registering at the moment.")
    verdict = VerdictAnswer(
        allow_null=True, help_text="State of a store that the panel runs."
    )
    operation = described("ID of the running operation, if any.")


@derived_from(StorePage)
class StoreAnswer(StoreRowAnswer):
    """One discovery store with its newest tokens."""

    tokens = TokenAnswer(many=True)


@derived_from(GridCell)
class GridCellAnswer(Answer):
    """Whether a bootstrap mode works with an etcd minor version."""

    version = described("The newest patch of the minor version.")
    code = described("Empty if it works.")
    reason = described("Why it does not work.")
