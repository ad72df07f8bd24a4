"""Detection, messages and advice for members with missing or unreadable data."""

from enum import StrEnum

from clusters.core.etcd.topology import quorum
from clusters.core.health.status import MemberStatus
from clusters.core.observed import ObservedCluster, ObservedVolume
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import Text, say
from clusters.core.tls.client_files import etcdctl_command

CODE = "member_lost"
DATA_REMOVED = "data_removed"
DATA_UNREADABLE = "data_unreadable"
OTHER_HOME = "other_home"
# Causes that make a member's data unusable.
DATA_LOSS_CAUSES = frozenset(
    {"data_damaged", "already_bootstrapped", "member_was_removed"}
)
# The panel never starts a member without its data.
REPLACE_ADVICE = say(
    "Replace the member: a new one copies the data from the others. If no other "
    "member serves, recover the cluster."
)
OTHER_HOME_TEXT = say("It runs from another home, so this panel cannot manage it.")
OTHER_HOME_ADVICE = say(
    "Stop the previous panel, and restore the backup into its home. Or stop the "
    "previous panel, kill the etcd processes of all its clusters, and copy hosts/ from "
    "its home to this one."
)


class DataLossRemedy(StrEnum):
    """The remedy for a cluster in which members have lost their data."""

    REPLACE = "replace"
    RECOVER = "recover"
    START_OTHERS = "start_others"


def is_lost(status: str, cause: str) -> bool:
    """Return whether the member needs a new copy of the data from the others."""
    return status == MemberStatus.LOST or cause in DATA_LOSS_CAUSES


def find_data_volume(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster
) -> ObservedVolume | None:
    """Return the volume with a member's data, or None if the data is gone.

    Data that is temporarily unreadable counts as present.
    """
    if member.waits_to_join:
        return None
    host = observed.hosts.get(member.host)
    volume = host.volumes.get(spec.volume(member)) if host else None
    if volume is None or volume.read_error:
        return volume
    is_owned = volume.belongs_to(observed.installation, spec.name)
    # A proxy has no data, and a learner copies it from the others.
    is_empty = volume.holds_data is False and member.role == Role.VOTER
    return volume if is_owned and not is_empty else None


def describe_lost_data(spec: ClusterSpec, member: MemberSpec) -> Text:
    """Explain why a member without its data is not started.

    It must not restart empty, because it would have forgotten its votes. See
    https://etcd.io/docs/v3.6/op-guide/failures/
    """
    if member.waits_to_join:
        return say(
            "The member has left the cluster, and its replacement has not joined yet."
        )
    return say(
        "Its data is missing from {volume} on {host}. The panel does not start it "
        "empty: a member that has forgotten its votes can cause committed writes to "
        "be lost.",
        volume=spec.volume(member),
        host=member.host,
    )


def choose_data_loss_remedy(*, voters: int, serving: int, lost: int) -> DataLossRemedy:
    """Choose the remedy shown in the banner, list, member table and button."""
    if voters > 1 and serving >= quorum(voters - 1):
        return DataLossRemedy.REPLACE
    return (
        DataLossRemedy.RECOVER
        if voters - lost < quorum(voters)
        else DataLossRemedy.START_OTHERS
    )


def data_loss_advice(remedy: DataLossRemedy, names: str) -> Text:
    """Return the advice for a remedy; `names` are the members that lost data."""
    if remedy == DataLossRemedy.REPLACE:
        return say(
            "Replace {names}: a new member copies the data from the others.",
            names=names,
        )
    if remedy == DataLossRemedy.START_OTHERS:
        return say(
            "Restart the other members first, then replace {names}.", names=names
        )
    return say(
        "Recover the cluster: too few members have their data to form a quorum. If the "
        "data is only unmounted or moved, put it back instead."
    )


def describe_next_start(is_repair_paused: bool) -> Text:  # noqa: FBT001 (what a cluster says of itself)
    """Describe what the panel does once the data is back."""
    if is_repair_paused:
        return say(
            "Automatic repair is paused: the panel starts the member after you resume "
            "it."
        )
    return say("The panel then starts the member.")


def describe_removed_data(spec: ClusterSpec, member: MemberSpec) -> Text:
    """Describe a member whose data was deleted but that still runs on open files."""
    return say(
        "It is still running, but its data was deleted from {volume} on {host}. The "
        "remaining data is lost when it stops, and the panel does not restart it.",
        volume=spec.volume(member),
        host=member.host,
    )


def save_snapshot_advice(spec: ClusterSpec, member: MemberSpec) -> Text:
    etcdctl = etcdctl_command([spec.published_client(member)])
    return say(
        "Save a snapshot while it runs ({command}), and do not restart it.",
        command=f"{etcdctl} snapshot save backup.db",
    )
