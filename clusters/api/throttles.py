"""API rate limits; the change and check rates are in the settings.

They guard against runaway scripts, not attackers: each web process counts separately.
"""

from typing import Any

from rest_framework.request import Request
from rest_framework.throttling import AnonRateThrottle, UserRateThrottle


class ChangeThrottle(UserRateThrottle):
    """Rate limit for requests that change something."""

    scope = "change"


class CheckThrottle(UserRateThrottle):
    """Rate limit for dry runs and checks."""

    scope = "check"


class NewByUserThrottle(UserRateThrottle):
    """Per-user rate limit for new discovery URLs."""

    scope = "new"
    rate = "60/min"

    def get_cache_key(self, request: Request, view: Any) -> str | None:
        if not request.user.is_authenticated:
            return None
        return super().get_cache_key(request, view)


class NewByAddressThrottle(AnonRateThrottle):
    """Per-address rate limit for anonymous requests for new discovery URLs."""

    scope = "new_anonymous"
    rate = "10/min"

    def get_ident(self, request: Request) -> str:
        """Return the connection's address, since headers can be forged.

        The client address behind a trusted proxy was resolved earlier.
        """
        return str(request.META.get("REMOTE_ADDR", ""))
