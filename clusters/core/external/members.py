"""The members of an external cluster, as etcd last listed them."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any, Self

from clusters.core.spec import CLIENT_PORT, PEER_PORT, MemberSpec, Role

# The length of a step's target.
MAX_NAME_LENGTH = 130


@dataclass(frozen=True, kw_only=True, slots=True)
class ExternalMember:
    """An entry of etcd's member list; `id` is hexadecimal.

    The URLs that it advertises are only shown. `endpoint` is the confirmed URL at which
    it last answered, or "" if it never has.
    """

    id: str
    name: str
    peer_urls: tuple[str, ...] = ()
    client_urls: tuple[str, ...] = ()
    is_learner: bool = False
    endpoint: str = ""

    @property
    def may_vote(self) -> bool:
        """Whether it votes, or has started and so may have been promoted since."""
        return bool(self.name) or not self.is_learner

    def as_json(self) -> dict[str, Any]:
        urls = {"peer_urls": [*self.peer_urls], "client_urls": [*self.client_urls]}
        return asdict(self) | urls

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        urls = {name: tuple(stored[name]) for name in ("peer_urls", "client_urls")}
        return cls(**{**stored, **urls})


def member_specs(members: Sequence[ExternalMember]) -> tuple[MemberSpec, ...]:
    """Return the members as the engine addresses them, in the same order.

    etcd accepts any name, even an empty or a repeated one; such a member goes by its
    ID.
    """
    taken = Counter(text for member in members for text in {member.name, member.id})

    def unique_name(member: ExternalMember) -> str:
        fits = 0 < len(member.name) <= MAX_NAME_LENGTH and member.name.isprintable()
        return member.name if fits and taken[member.name] == 1 else member.id

    return tuple(
        MemberSpec(
            name=unique_name(member),
            host="",
            client_port=CLIENT_PORT,
            peer_port=PEER_PORT,
            role=Role.LEARNER if member.is_learner else Role.VOTER,
            etcd_id=member.id,
            external_url=member.endpoint,
        )
        for member in members
    )


def with_former(
    members: Sequence[ExternalMember], former: Iterable[ExternalMember]
) -> tuple[ExternalMember, ...]:
    """Append the former members, newest first, whose place nobody has taken.

    A member that has not started yet gets the name of the one with its peer URL.
    """
    found = list(members)
    for old in former:
        if not (old.name and old.peer_urls) or any(old.name == m.name for m in found):
            continue
        same = (m for m in found if m.id == old.id or {*m.peer_urls} & {*old.peer_urls})
        if (successor := next(same, None)) is None:
            found.append(old)
        elif not successor.name:
            named = replace(successor, name=old.name, client_urls=old.client_urls)
            found[found.index(successor)] = named
    return tuple(found)
