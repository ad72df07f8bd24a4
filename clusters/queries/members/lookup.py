"""Find a member by its name or its etcd member ID."""

from clusters.core.errors import NotFoundError
from clusters.core.spec import ClusterSpec
from clusters.core.text import say
from clusters.models import Observation


def resolve_member_name(spec: ClusterSpec, name_or_id: str) -> str:
    """Return the member's name or raise NotFoundError. Names win over IDs.

    etcd prints IDs in hexadecimal, and in decimal in JSON. A prefix is not enough.
    """
    if any(member.name == name_or_id for member in spec.members):
        return name_or_id
    digits = name_or_id.strip().lower().removeprefix("0x").lstrip("0")
    rows = Observation.objects.filter(member__cluster__name=spec.name)
    observed = dict(rows.values_list("member__name", "facts"))
    for member in spec.peers:
        reported = observed.get(member.name, {}).get("id")
        member_id = int(reported, 16) if reported else spec.member_id(member)
        if member_id and digits in {f"{member_id:x}", str(member_id)}:
            return member.name
    raise NotFoundError(
        say(
            "{cluster} has no member named {name}.",
            cluster=spec.name,
            name=name_or_id[:60],
        ),
        code="no_such_member",
    )
