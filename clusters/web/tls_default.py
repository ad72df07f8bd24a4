"""The default of the restore form's TLS switch, which follows who connects."""

from django.http import QueryDict

# A hidden field with the default that the form shows, until the user sets the switch.
SHOWN_DEFAULT = "tls_default"
ON, OFF = "on", "off"


def with_tls_default(
    data: QueryDict, *, default: bool, keeps_on: bool = False
) -> QueryDict:
    """Return the form data with the switch at its default, unless the user has set it.

    With `keeps_on`, a switch that was shown as on is not turned off.
    """
    data, is_on = data.copy(), bool(data.get("tls"))
    if data.get(SHOWN_DEFAULT) != (ON if is_on else OFF) or (is_on and keeps_on):
        data.pop(SHOWN_DEFAULT, None)
        return data
    data["tls"], data[SHOWN_DEFAULT] = (ON, ON) if default else ("", OFF)
    return data
