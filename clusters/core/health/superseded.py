"""Warnings about members that a recovery or delete left behind on a host."""

import shlex
from dataclasses import dataclass

from clusters.core.health.reachability import HostWarning
from clusters.core.hosts.systemd_layout import volume_dir
from clusters.core.spec import HostKind
from clusters.core.text import NOTHING, Text, Value, say, say_count

_SHORT_ID = 8


@dataclass(frozen=True, kw_only=True, slots=True)
class SupersededData:
    """The volume of a superseded member; see `models.SupersededMember`."""

    cluster: str
    member: str
    host: str
    host_kind: HostKind
    volume: str
    is_deleted: bool = False
    known_revision: int = 0
    revision: int = 0
    snapshot: str = ""
    error: Text = NOTHING


def describe_enabled_member(data: SupersededData) -> HostWarning:
    """Warn that a superseded member has not been removed from its host."""
    return HostWarning(
        code="superseded_running",
        label=say("old member running"),
        what=say(
            "The old {member} of {cluster} is still on {host}. With other old members, "
            "it can accept writes that no other cluster gets.",
            member=data.member,
            cluster=data.cluster,
            host=data.host,
        ),
        do=say(
            "Resume automatic repair if it is paused, so that the panel removes the "
            "member. Its data is kept."
        ),
    )


def describe_unread_data(data: SupersededData) -> HostWarning:
    """Warn that the data may hold writes, because reading it failed."""
    return HostWarning(
        code="superseded_unread",
        label=say("old data unread"),
        what=say(
            "The old {member} of {cluster} on {host} is disabled, but the panel could "
            "not check its data for unknown writes. {why}",
            member=data.member,
            cluster=data.cluster,
            host=data.host,
            why=data.error,
        ),
        do=say(
            "{first} {then}",
            first=say("The panel tries again every ten minutes."),
            then=_removal_advice(data),
        ),
    )


def describe_unknown_writes(data: SupersededData) -> HostWarning:
    """Report the writes that only the superseded member has, and how to read them."""
    count = data.revision - data.known_revision
    names: dict[str, Value] = {
        "member": data.member,
        "cluster": data.cluster,
        "host": data.host,
        "revision": data.known_revision,
    }
    what = say_count(
        count,
        "The old {member} on {host} has {count} write that the recovered cluster "
        "{cluster} lacks (after revision {revision}). The panel has disabled it.",
        "The old {member} on {host} has {count} writes that the recovered cluster "
        "{cluster} lacks (after revision {revision}). The panel has disabled it.",
        **names,
    )
    if data.is_deleted:
        what = say_count(
            count,
            "{member} of the deleted cluster {cluster} on {host} has {count} write "
            "that the panel never saw (after revision {revision}). The panel has "
            "disabled it.",
            "{member} of the deleted cluster {cluster} on {host} has {count} writes "
            "that the panel never saw (after revision {revision}). The panel has "
            "disabled it.",
            **names,
        )
    if data.snapshot:
        read = say(
            "To read them, restore its snapshot as a new cluster: {command}.",
            command=f"etcdpanel restore-cluster {data.snapshot[:_SHORT_ID]} --as NAME",
        )
    else:
        read = say(
            "No snapshot of it was saved: {why} To read them, upload the file "
            "member/snap/db from its volume as a snapshot.",
            why=data.error,
        )
    return HostWarning(
        code="superseded_writes",
        label=say("writes on old member"),
        what=what,
        do=say("{first} {then}", first=read, then=_removal_advice(data)),
    )


def _removal_advice(data: SupersededData) -> Text:
    capabilities = data.host_kind.capabilities
    if capabilities.local:
        return say(
            "To remove the data and this warning, delete the folder {path} in the "
            "panel's home.",
            path=f"hosts/{data.host}/volumes/{data.volume}",
        )
    command = ("sudo", "rm", "-r", volume_dir(data.volume))
    if capabilities.containers:
        command = ("docker", "volume", "rm", data.volume)
    return say(
        "To remove the data and this warning, run this on {host}: {command}",
        host=data.host,
        command=shlex.join(command),
    )
