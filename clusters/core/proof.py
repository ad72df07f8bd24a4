"""What came of restoring a snapshot on trial."""

from collections.abc import Mapping
from typing import Any

from clusters.core.outcome import Done, Failed, Outcome
from clusters.core.snapshots import Manifest
from clusters.core.text import Text, say


def build_verification(
    taken: Manifest,
    told: Mapping[str, int],
    *,
    at: str,
    seconds: int,
    version: str,
    operation: str,
) -> dict[str, Any]:
    """What is written beside the snapshot.

    `told` is what the member held that was started on it (drivers.base.Restored).
    `same`: its hash is that of the live members; None where nothing can be compared,
    since another compaction gives another hash.
    """
    can_compare = told["compact_revision"] == taken.compact_revision and taken.hash_kv
    same = told["hash_kv"] == taken.hash_kv if can_compare else None
    is_whole = told["revision"] >= taken.revision and told["keys"] == taken.keys
    return {
        "at": at,
        "seconds": seconds,
        "revision": told["revision"],
        "keys": told["keys"],
        "same": same,
        "sound": is_whole and same is not False,
        "etcd_version": version,
        "operation": operation,
    }


def verification_outcome(taken: Manifest) -> Outcome:
    """How a trial ended, by what it has left beside the snapshot."""
    if taken.is_verified:
        return Done(message=describe_verification(taken))
    return Failed(
        code="snapshot_differs",
        why=_difference(taken),
        advice=say(
            "Do not restore this snapshot. Take a new one, and compare the members' "
            "data."
        ),
    )


def _difference(taken: Manifest) -> Text:
    if taken.proof["keys"] == taken.keys:
        return say("The snapshot's values differ from the cluster's at that time.")
    return say(
        "The snapshot has {held} keys, but the cluster had {keys} (revision "
        "{revision}).",
        held=taken.proof["keys"],
        keys=taken.keys,
        revision=taken.revision,
    )


def describe_verification(taken: Manifest) -> Text:
    """What was compared, so that nobody takes it for more."""
    if not taken.proof:
        return say("not verified yet")
    if not taken.is_verified:
        return say("verification failed: the data differs from the cluster's")
    if taken.proof["same"]:
        return say("verified: keys and values match the members'")
    return say("verified: the key count matches")
