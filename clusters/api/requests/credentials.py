"""Request serializer for the panel's etcd credentials."""

from clusters.api.fields import StrictCharField, StrictSerializer
from clusters.api.requests.base import optional_list

_MAX_LENGTH = 1000


class LoginBody(StrictSerializer):
    """An etcd user with the root role."""

    user = StrictCharField(
        max_length=_MAX_LENGTH, help_text="Name of an etcd user with the root role."
    )
    password = StrictCharField(
        max_length=_MAX_LENGTH,
        write_only=True,
        help_text="Kept encrypted, and never shown again.",
    )
    accept = optional_list(
        "`login_untested`, to save the credentials even though no member is reachable "
        "to test them."
    )
