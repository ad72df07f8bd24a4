"""An external cluster's use of the v2 API, whose keys no snapshot has."""

from dataclasses import dataclass

from clusters.core.text import Text, say

MIGRATION_ADVICE = say(
    "Move the clients to the v3 API, which has separate keys; then delete the v2 keys. "
    "For Patroni: pause it, rename its “etcd:” section to “etcd3:”, restart it on each "
    "node, the primary first, and resume it."
)


@dataclass(frozen=True, kw_only=True, slots=True)
class V2Usage:
    """With `is_found`, a restore or a move of the cluster loses keys of v2 clients.

    `writes` then counts their requests to the members that answered, since each began.
    """

    is_found: bool = False
    writes: int = 0

    def describe(self) -> Text:
        text = say("Clients have stored keys with the v2 API. No snapshot has them.")
        if not self.writes:  # they may use another member, or it has just restarted
            return text
        counted = say("v2 writes since the members started: {n}.", n=self.writes)
        return say("{first} {then}", first=text, then=counted)
