"""What a snippet is made from, and what it consists of."""

from dataclasses import dataclass

from clusters.core.etcd.access import Endpoint
from clusters.core.text import NOTHING, Text

VALUE = "world"


@dataclass(frozen=True, kw_only=True, slots=True)
class Target:
    """A cluster as its clients see it. All `endpoints` have the same scheme.

    `advertises_them` is false if the members' own client URLs are different ones.
    The snippets write and read `key`. They log in as `user`, or else as the user in
    the variable ETCD_USER; the password is always in ETCD_PASSWORD.
    """

    endpoints: tuple[Endpoint, ...]
    wants_login: bool = False
    advertises_them: bool = True
    key: str = "hello"
    user: str = ""

    @property
    def has_tls(self) -> bool:
        return self.endpoints[0].scheme == "https"

    @property
    def needs_password(self) -> bool:
        """Return whether gRPC clients need one: no certificate names their user."""
        return self.wants_login and not self.has_tls


@dataclass(frozen=True, kw_only=True, slots=True)
class Snippet:
    """The lines for one client. `uses_gateway` means that it speaks HTTP, not gRPC."""

    key: str
    title: str
    text: str
    help: Text = NOTHING
    uses_gateway: bool = False
