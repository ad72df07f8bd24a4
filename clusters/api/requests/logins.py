"""What is asked of the panel's login to a cluster."""

from clusters.api.fields import StrictSerializer, Text, Texts

_LONGEST = 1000


class LoginBody(StrictSerializer):
    """An etcd user with the root role."""

    user = Text(
        max_length=_LONGEST, help_text="Name of an etcd user with the root role."
    )
    password = Text(
        max_length=_LONGEST,
        write_only=True,
        help_text="Kept encrypted, and never shown again.",
    )
    accept = Texts(
        default=(),
        help_text="`login_untested`, to save the credentials even though no member is "
        "reachable to test them.",
    )
