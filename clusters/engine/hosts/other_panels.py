"""Tell this panel's objects on a host from those of other panels."""

from clusters.core.observed import ForeignMember, ObservedObject, RunState
from clusters.engine.hosts.listings import Listing

# They are stored with every check of the host.
MAX_FOREIGN_MEMBERS = 200


def split_listing(
    listing: Listing | None, panel: str
) -> tuple[Listing | None, tuple[ForeignMember, ...]]:
    """Return the objects that this panel manages, and the members of other panels."""
    if listing is None:
        return None, ()

    def is_own(observed: ObservedObject) -> bool:
        return observed.installation == panel

    foreign = sorted(
        ForeignMember(
            cluster=instance.cluster,
            name=instance.member,
            panel=instance.installation,
            is_running=instance.state == RunState.RUNNING,
        )
        for instance in listing.instances.values()
        if instance.member and not is_own(instance)
    )
    return listing.select(is_own), tuple(foreign[:MAX_FOREIGN_MEMBERS])
