"""Warnings about members that a recovery or delete left behind on a host."""

import shlex
from dataclasses import dataclass

from clusters.core.cluster_finding import (
    Finding,
    build_warning,
)
from clusters.core.hosts.systemd_layout import unit_name, volume_dir
from clusters.core.names import instance_name
from clusters.core.spec import HostKind
from clusters.core.text import NOTHING, Text, Value, say, say_count

UNREACHABLE = "superseded_unreachable"
MAY_SERVE = "superseded_may_serve"
_SHORT_ID = 8


@dataclass(frozen=True, kw_only=True, slots=True)
class SupersededData:
    """The volume of a superseded member; see `models.SupersededMember`.

    `is_host_in_use` means that the host has current members, and cannot be removed.
    """

    cluster: str
    member: str
    host: str
    host_kind: HostKind
    volume: str
    data_folder: str = ""
    is_deleted: bool = False
    has_cluster: bool = True
    is_host_in_use: bool = False
    known_revision: int = 0
    revision: int = 0
    snapshot: str = ""
    error: Text = NOTHING


def describe_unreached_member(data: SupersededData) -> Finding:
    """Warn that the panel has had no chance to disable a superseded member."""
    names: dict[str, Value] = {
        "member": data.member,
        "cluster": data.cluster,
        "host": data.host,
    }
    what = say(
        "The old {member} of {cluster} may still be running on {host}, which the panel "
        "cannot reach. It can serve stale reads and, with other old members, accept "
        "writes that no other cluster gets.",
        **names,
    )
    confirm = say(
        "If the machine is gone for good, confirm that by removing the host: {command}",
        command=f"etcdpanel host remove {data.host} --accept host_has_data",
    )
    if data.is_host_in_use:
        confirm = say(
            "If the machine is gone for good, replace its remaining members on other "
            "hosts, then remove the host."
        )
    do = say("{first} {then}", first=_disabling_advice(data), then=confirm)
    return build_warning(
        code=UNREACHABLE, label=say("old member may be running"), what=what, do=do
    )


def _disabling_advice(data: SupersededData) -> Text:
    capabilities = data.host_kind.capabilities
    if capabilities.local:
        return say("The panel disables it when {host} is usable again.", host=data.host)
    instance = instance_name(data.cluster, data.member)
    command = ["sudo", "systemctl", "disable", "--now", unit_name(instance)]
    if capabilities.containers:
        command = ["docker", "stop", instance]
    return say(
        "The panel disables it when it reaches the host again. To stop it now, run "
        "“{command}” on {host}.",
        host=data.host,
        command=shlex.join(command),
    )


def describe_enabled_member(data: SupersededData) -> Finding:
    """Warn that a superseded member has not been removed from its host."""
    return build_warning(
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


def describe_unread_data(data: SupersededData) -> Finding:
    """Warn that the data may hold writes, because reading it failed."""
    return build_warning(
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


def describe_unknown_writes(data: SupersededData) -> Finding:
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
        read = _reading_advice(data)
    else:
        read = say(
            "No snapshot of it was saved: {why} To read them, upload the file "
            "member/snap/db from its volume as a snapshot.",
            why=data.error,
        )
    return build_warning(
        code="superseded_writes",
        label=say("writes on old member"),
        what=what,
        do=say("{first} {then}", first=read, then=_removal_advice(data)),
    )


def _reading_advice(data: SupersededData) -> Text:
    snapshot = data.snapshot[:_SHORT_ID]
    # Without TLS, the panel would need a password if authentication is on.
    read = say(
        "To read them, restore its snapshot as a new cluster: {command}.",
        command=f"etcdpanel cluster restore {snapshot} --as NAME --tls",
    )
    if not data.has_cluster:
        return read
    merge = say(
        "To copy the missing keys into {cluster}, review this, then run it without "
        "--dry-run: {command}.",
        cluster=data.cluster,
        command=f"etcdpanel key restore {snapshot} --cluster {data.cluster} "
        "--prefix '' --dry-run",
    )
    return say("{first} {then}", first=read, then=merge)


def _removal_advice(data: SupersededData) -> Text:
    capabilities = data.host_kind.capabilities
    if capabilities.local:
        return say(
            "To remove the data and this warning, delete the folder {path} in the "
            "panel's home.",
            path=f"hosts/{data.host}/volumes/{data.volume}",
        )
    command = ("sudo", "rm", "-r", volume_dir(data.volume, data.data_folder))
    if capabilities.containers:
        command = ("docker", "volume", "rm", data.volume)
    return say(
        "To remove the data and this warning, run this on {host}: {command}",
        host=data.host,
        command=shlex.join(command),
    )
