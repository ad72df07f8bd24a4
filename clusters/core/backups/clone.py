"""Why a cluster cannot be cloned, and what the result says."""

from clusters.core.backups.manifest import Manifest
from clusters.core.errors import ConflictError
from clusters.core.text import NOTHING, Text, say, say_count, with_details


def no_quorum_error(source: str, name: str) -> ConflictError:
    return ConflictError(
        say(
            "{source} has no quorum, so a snapshot could lack acknowledged writes.",
            source=source,
        ),
        code="source_unavailable",
        advice=say(
            "Take the next step that its page shows, then clone it. Or copy its "
            "newest stored data (etcdpanel cluster restore {source} --at latest --as "
            "{name}).",
            source=source,
            name=name,
        ),
    )


def source_gone_error(source: str, name: str) -> ConflictError:
    return ConflictError(
        say("The cluster {name} no longer exists.", name=source),
        code="cluster_gone",
        advice=say(
            "Restore one of its snapshots as {name} instead (etcdpanel snapshot list).",
            name=name,
        ),
    )


def describe_clone(copied: Manifest) -> Text:
    keys = say_count(
        copied.keys, "{number} key", "{number} keys", number=f"{copied.keys:,}"
    )
    return with_details(
        say("All members are serving."),
        say(
            "All members are serving the data of {source} at revision {revision}: "
            "{keys}. Later writes to {source} are not copied.",
            source=copied.cluster,
            revision=copied.revision,
            keys=keys,
        ),
    )


def describe_credentials(*, has_users: bool, has_tls: bool) -> Text:
    """Say which of the source's credentials work in the clone."""
    users = say("The source's users, roles and passwords work in the clone.")
    cas = say("The clone has its own CAs, so its clients need new certificates.")
    if has_users and has_tls:
        return say("{first} {then}", first=users, then=cas)
    return users if has_users else cas if has_tls else NOTHING
