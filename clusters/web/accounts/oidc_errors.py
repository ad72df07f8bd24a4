"""The ways in which a login with OpenID Connect fails before the user is known."""

import re

from clusters.core.errors import PanelError
from clusters.core.oidc import OidcSettings
from clusters.core.text import say

STATUS = {"oidc_expired": 400, "oidc_invalid_response": 502, "oidc_unreachable": 503}


def unreachable_error(oidc: OidcSettings) -> PanelError:
    return PanelError(
        say("The panel cannot connect to {provider}.", provider=oidc.name),
        code="oidc_unreachable",
        advice=say("Try again later, or log in with a local account."),
    )


def invalid_response_error(oidc: OidcSettings) -> PanelError:
    return PanelError(
        say("{provider} sent an error or an invalid response.", provider=oidc.name),
        code="oidc_invalid_response",
        advice=say("Try again. If it fails again, the panel's log has the reason."),
    )


def refused_error(oidc: OidcSettings, reason: str) -> PanelError:
    """Return the error for a callback's `error`, shown only if it is a code."""
    return PanelError(
        say(
            "{provider} did not log you in ({reason}).",
            provider=oidc.name,
            reason=reason if re.fullmatch(r"[a-z_]{1,40}", reason) else "error",
        ),
        code="oidc_refused",
        advice=say("Try again, or ask an admin."),
    )


def group_overage_error(oidc: OidcSettings) -> PanelError:
    return PanelError(
        say(
            "{provider} did not send your groups, usually because you are in too many. "
            "Your account and API tokens are unchanged.",
            provider=oidc.name,
        ),
        code="oidc_group_overage",
        advice=say(
            "Ask an admin to have it send only the groups that are assigned to this "
            "application, or application roles."
        ),
    )


def expired_error(public_url: str) -> PanelError:
    return PanelError(
        say(
            "This login has expired, or began at another address or in another browser."
        ),
        code="oidc_expired",
        advice=say("Log in again at {url}.", url=public_url),
    )
