"""Faults that arise when a newer etcd replays WAL entries of 3.4.

A member replays all entries since its last Raft snapshot whenever it starts:

- 3.4 saves its consistent index only with a write or a Raft snapshot. From 3.5.26 on,
  `CleanupZombieMembersIfNeeded` then compares the replayed member list with the newer
  one in the database, and marks live members as removed there. 3.5 ignores these marks,
  3.6 expels the members, and nothing in etcd erases one.
- Before 3.4.29, each request for /health is a v2 entry (QGET), on which 3.6 panics.

A Raft snapshot just before the upgrade prevents both. etcd has no call for one, so the
member is restarted once with `--snapshot-count=1`.
"""

from collections.abc import Sequence
from dataclasses import replace

from clusters.core.errors import Problem
from clusters.core.etcd.releases import Version
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say, say_count

MARKED_REMOVED = "members_marked_removed"
V2_REQUESTS_LEFT = "v2_requests_left"
# A member is replaced while the others keep the quorum.
SIZE_FOR_REPLACEMENT = 3


def is_line(version: str, line: str) -> bool:
    """Return whether a release belongs to a minor version, such as 3.5."""
    parsed = Version.parse(version)
    return parsed is not None and f"{parsed.major}.{parsed.minor}" == line


def is_step_to(line: str, current: str, goal: str) -> bool:
    """Return whether an upgrade enters a minor version."""
    return is_line(goal, line) and not is_line(current, line)


def former_release(spec: ClusterSpec) -> ClusterSpec:
    """Return the definition of an upgrade with the release that it leaves."""
    return replace(spec, version=spec.former_version, image=spec.former_image)


def with_raft_snapshots(spec: ClusterSpec) -> ClusterSpec:
    """Return the definition on which a member saves a Raft snapshot as it starts."""
    return replace(spec, options={**spec.options, "snapshot_count": 1})


def describe_marked(names: Sequence[str]) -> Text:
    return say_count(
        len(names),
        "The stored member list marks {names} as removed, which an upgrade from etcd "
        "3.4 can cause. etcd 3.5 ignores that, but 3.6 would expel the member.",
        "The stored member list marks {names} as removed, which an upgrade from etcd "
        "3.4 can cause. etcd 3.5 ignores that, but 3.6 would expel them.",
        names=", ".join(names),
    )


def advise_replacement(cluster: str, size: int, names: Sequence[str]) -> Text:
    """Return the cure: a new member has a new ID, which no mark names."""
    advice = say_count(
        len(names),
        "Replace {member} (etcdpanel member replace {name} {member} --accept "
        "member_not_lost), and then upgrade. No data is lost.",
        "Replace each of them, one at a time, and then upgrade. No data is lost. Begin "
        "with {member} (etcdpanel member replace {name} {member} --accept "
        "member_not_lost).",
        name=cluster,
        member=names[0],
    )
    if size >= SIZE_FOR_REPLACEMENT:
        return advice
    return say(
        "First grow the cluster to 3 members (etcdpanel cluster resize {name} 3). "
        "{advice}",
        name=cluster,
        advice=advice,
    )


def marked_problem(spec: ClusterSpec, names: Sequence[str]) -> Problem:
    text = say(
        "{first} {then}",
        first=describe_marked(names),
        then=advise_replacement(spec.name, spec.size, names),
    )
    return Problem(field="members", code=MARKED_REMOVED, text=text)
