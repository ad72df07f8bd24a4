"""Steps that an operator runs by hand, and what restores and repairs share."""

import hashlib
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from shlex import quote

from clusters.core.backups.revisions import MARGIN
from clusters.core.etcd.releases import Version
from clusters.core.external.members import ExternalMember
from clusters.core.external.snapshots import is_behind_proxy
from clusters.core.text import NOTHING, Text, join_sentences, say

FIRST_WITHOUT_V2 = Version(3, 6, 0)
V2_NOTE = say(
    "A snapshot has only the keys of the v3 API. If clients use the v2 "
    "API, their keys are missing after the restore."
)
LEARNERS_NOTE = say(
    "Learners and members that never started are not restored. Stop them "
    "too, and add them again afterwards."
)
KEEP_OFF_NOTE = say(
    "After a restore, keep etcd off on the other machines until you add them again, "
    "also if they come back later. Old members could form a second cluster and accept "
    "writes."
)
KUBERNETES_NOTES = (
    say(
        "Kubernetes uses this cluster. Stop all of its API servers before you "
        "stop etcd, and start them only after the restore: they would serve "
        "stale objects from their caches."
    ),
    say(
        "Afterwards, restart kube-controller-manager, kube-scheduler and the "
        "kubelets, so that they drop cached state."
    ),
)
PATRONI_NOTE = say(
    "If Patroni uses the cluster and its primary still accepts writes (failsafe_mode), "
    "leave Patroni running on all nodes. Otherwise note which node was the primary, "
    "and stop Patroni on the others until the quorum is back, so that none is promoted."
)


@dataclass(frozen=True, slots=True)
class Script:
    """Shell text for a member's machine, or without `member` for the user's own."""

    member: str
    text: str


@dataclass(frozen=True, slots=True)
class ManualStep:
    """One step. It has no scripts if the panel does not know the commands.

    Steps with a `section` apply only in the case that it names.
    """

    name: str
    title: Text
    description: Text
    scripts: tuple[Script, ...] = ()
    section: Text = NOTHING


def describe_clients(*, is_kubernetes: bool) -> Text:
    """Say what the clients need after a restore."""
    if is_kubernetes:
        start = say("Then start the Kubernetes API servers that you stopped.")
        return join_sentences(start, KUBERNETES_NOTES[1])
    return say(
        "Then restart the clients that log in with a password, such as Patroni: "
        "requests with their old tokens hang. Start Patroni on the last primary first."
    )


def as_word(name: str) -> str:
    """Return a name that is safe in a file's name; of a URL, its host and port."""
    return re.sub(r"[^\w.-]|^[.-]", "_", name.rpartition("://")[2], flags=re.ASCII)


def digest(*inputs: object) -> str:
    return hashlib.sha256(repr(inputs).encode()).hexdigest()[:8]


def rounded_bump(revision: int, highest_served: int) -> int:
    """Round the bump up, so that further writes do not change the commands."""
    return (max(highest_served - revision, 0) // MARGIN + 2) * MARGIN


def accept_step(cluster: str, new_id: str = "") -> ManualStep:
    words = ["etcdpanel", "cluster", "accept-id", cluster]
    words += ["--cluster-id", new_id] if new_id else []
    return ManualStep(
        "accept",
        say("Accept the new cluster ID in the panel"),
        say(
            "Use this command or the cluster's page. Until then, the panel takes "
            "no snapshots of the cluster."
        ),
        (Script("", " ".join(map(quote, words))),),
    )


def name_voters(members: Sequence[ExternalMember]) -> dict[str, ExternalMember]:
    """Return the started voters by name; none if their peer URLs are unknown.

    A name that --initial-cluster or a terminal cannot take is replaced by the ID. The
    member publishes its real name when it starts.
    """
    voters = [member for member in members if member.name and not member.is_learner]
    texts = [text for member in voters for text in (member.id, *member.peer_urls)]
    is_usable = all(m.peer_urls for m in voters) and all(map(_fits_flag, texts))
    if is_behind_proxy(members) or not is_usable:
        return {}
    taken = Counter(text for member in voters for text in {member.name, member.id})
    return {
        m.name if _fits_flag(m.name) and taken[m.name] == 1 else m.id: m for m in voters
    }


def _fits_flag(text: str) -> bool:
    return bool(text) and text.isprintable() and not set(text) & set(",=")


REPAIR_NOTES = (
    say(
        "Save these steps now, because they change with the cluster's state. The "
        "commands check nothing for you: read each result, and stop at an error. They "
        "rename old data, and delete none. If its new name is taken, that step has "
        "run before."
    ),
    say(
        "Keep one sh or bash open as root on each member's machine, and one in a new "
        "directory on your own. Yours needs etcdpanel, etcdctl, and etcd of the "
        "members' minor version."
    ),
)
STOP_CLIENTS = ManualStep(
    "clients",
    say("Stop the clients that write"),
    say("Writes to the data that you give up will be lost."),
)
OPENSHIFT_STEP = ManualStep(
    "openshift",
    say("Follow OpenShift's own procedure"),
    say(
        "OpenShift's etcd operator manages these members, so do not change them with "
        "etcdctl. In OpenShift's guide “Backup and restore”, see “Replacing an "
        "unhealthy etcd member”, or “Disaster recovery” for a lost quorum."
    ),
)
