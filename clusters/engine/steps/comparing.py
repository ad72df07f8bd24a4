"""Ask all members what they hold at one revision."""

import threading
from collections.abc import Collection, Mapping
from concurrent.futures import ThreadPoolExecutor

from clusters.core.errors import Unavailable
from clusters.core.snapshots import Copy
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.engine.job import Tools
from clusters.etcd.snapshots import Hashed

# A member that follows may be a moment behind; so may its compaction.
_TRIES = 10
_PAUSE_SECONDS = 0.2


def hashes(
    spec: ClusterSpec, tools: Tools, names: Collection[str], revision: int
) -> Mapping[str, Hashed]:
    """What each of the members holds; whoever does not tell is left out.

    They are asked again until one compaction holds for all: another one gives another
    hash of the same data.
    """
    told: dict[str, Hashed] = {}
    for attempt in range(_TRIES):
        if attempt:
            threading.Event().wait(_PAUSE_SECONDS)
        with ThreadPoolExecutor(max_workers=max(len(names), 1)) as threads:
            asked = threads.map(lambda n: _hash(spec, tools, n, revision), names)
            answers = dict(zip(names, asked, strict=True))
        told = {name: hashed for name, hashed in answers.items() if hashed}
        compacted = {hashed.compact_revision for hashed in told.values()}
        if len(told) == len(names) and len(compacted) == 1:
            break
    return told


def compared(
    members: Collection[MemberSpec], told: Mapping[str, Hashed], source: str
) -> dict[str, str]:
    """Who holds the same as the source (core.snapshots.Copy)."""
    own = told[source]
    held = {}
    for member in members:
        hashed = told.get(member.name)
        if hashed is None or hashed.compact_revision != own.compact_revision:
            held[member.name] = Copy.SILENT.value
        else:
            same = hashed.hash_kv == own.hash_kv
            held[member.name] = (Copy.SAME if same else Copy.OTHER).value
    return held


def _hash(spec: ClusterSpec, tools: Tools, name: str, revision: int) -> Hashed | None:
    try:
        return tools.etcd(spec).snapshots(name).hashed(revision)
    except Unavailable:
        return None
