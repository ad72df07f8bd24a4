"""Let the API tokens of a restored panel work again."""

from collections.abc import Collection

from django.db import transaction

from clusters.actions.audit import record
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.core.errors import PanelError, field_error
from clusters.core.text import say
from clusters.models import ApiToken
from clusters.queries.account_details import TokenDetails, token_details


@action("api_token.confirm", Policy.MANAGE_USERS)
def confirm_tokens(
    actor: Actor, keys: Collection[str] | None
) -> tuple[TokenDetails, ...]:
    """End the suspension of these tokens, or with None of all, and return them.

    No user may do this: a restored password may have been withdrawn too.
    """
    if actor.user is not None:
        text = say("This command runs only on the panel's machine.")
        raise PanelError(text, code="local_only")
    with transaction.atomic():
        known = dict(ApiToken.objects.values_list("token_key", "is_suspended"))
        if keys is not None and (unknown := sorted(set(keys) - known.keys())):
            text = say("There is no token with the ID {key}.", key=ascii(unknown[0]))
            raise field_error("keys", "no_such_token", text)
        chosen = [key for key in (known if keys is None else keys) if known[key]]
        rows = ApiToken.objects.filter(token_key__in=chosen)
        rows.update(is_suspended=False)
        confirmed = token_details(rows)
        for token in confirmed:
            record(actor, target=token.name, new={"user": token.user, "id": token.key})
    return confirmed
