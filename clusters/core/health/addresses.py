"""Detection of members whose host has another address than they were given."""

from collections.abc import Sequence

from clusters.core.health.facts import MemberHealthFacts, build_diagnosis
from clusters.core.network.urls import is_loopback
from clusters.core.spec import ANY_ADDRESS
from clusters.core.text import Text, say, say_count

# The cause for a member that does not answer at an address that its host had before.
ADDRESS_CHANGED = "address_changed"
ADDRESS_NOT_HERE = "address_not_here"


def find_new_address(used: str, host_address: str) -> str:
    """Return the host's advertise address if a member there has `used` another one."""
    is_usable = host_address not in {"", ANY_ADDRESS} and not is_loopback(host_address)
    has_changed = used not in {"", host_address}
    return host_address if is_usable and has_changed else ""


def diagnose_changed_address(host: str, old: str, new: str) -> MemberHealthFacts:
    """Return the facts for a member that does not answer at its former address."""
    why = say(
        "It uses the address {old}, but {host} now has {new}.",
        old=old,
        host=host,
        new=new,
    )
    advice = say(
        "Replace the member, or recover the cluster if it has no quorum. Both use the "
        "new address."
    )
    return build_diagnosis(ADDRESS_CHANGED, why, advice)


def diagnose_lost_address(host: str, old: str, new: str) -> MemberHealthFacts:
    """Return the facts for a member whose address is gone; `new` may be unknown."""
    why = say(
        "It uses the address {address}, which {host} no longer has.",
        host=host,
        address=old,
    )
    facts = (
        diagnose_changed_address(host, old, new)
        if new
        else build_diagnosis(ADDRESS_NOT_HERE, why, lost_address_advice(host, old))
    )
    return facts | {"why": why.as_json(), "lacks_address": True}


def lost_address_advice(host: str, address: str) -> Text:
    return say(
        "{host} no longer has {address}. Set the host's advertise address to its "
        "new one, or give the machine the old one back.",
        host=host,
        address=address,
    )


def changed_address_advice(names: Sequence[str], *, has_quorum: bool) -> Text:
    """Return the next step for a cluster in which these members' addresses changed."""
    what = say_count(
        len(names),
        "The host of {names} has a new address.",
        "The hosts of {names} have new addresses.",
        names=", ".join(names),
    )
    do = say("Recover the cluster: it keeps its data and uses the new addresses.")
    if has_quorum:
        do = say("Replace {name}: its replacement uses the new address.", name=names[0])
    return say("{first} {then}", first=what, then=do)
