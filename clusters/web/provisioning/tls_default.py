"""The default of the create form's TLS switch, which follows the hosts and address."""

from collections.abc import Mapping

from django.http import QueryDict

from clusters.core.hosts.publishing import is_beyond_loopback
from clusters.core.request import ClusterRequest, HostCandidate
from clusters.core.spec import LOOPBACK

# A hidden field with the default that the form shows, until the user sets the switch.
SHOWN_DEFAULT = "tls_default"
ON, OFF = "on", "off"


def with_tls_default(
    data: QueryDict, candidates: Mapping[str, HostCandidate], *, keeps_on: bool = False
) -> QueryDict:
    """Return the form data with the switch at its default, unless the user has set it.

    With `keeps_on`, a switch that was shown as on is not turned off.
    """
    data, is_on = data.copy(), bool(data.get("tls"))
    if data.get(SHOWN_DEFAULT) != (ON if is_on else OFF) or (is_on and keeps_on):
        data.pop(SHOWN_DEFAULT, None)
        return data
    request = ClusterRequest(
        name="",
        bind_address=data.get("bind_address", "").strip() or LOOPBACK,
        network=data.get("network", "").strip(),
    )
    chosen = [candidates[name] for name in data.getlist("hosts") if name in candidates]
    is_on = is_beyond_loopback(request, chosen)
    data["tls"], data[SHOWN_DEFAULT] = (ON, ON) if is_on else ("", OFF)
    return data
