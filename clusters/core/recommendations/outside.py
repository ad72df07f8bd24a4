"""Recommended steps outside the panel: the host, and the command to run there."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace

from clusters.core.external.incidents import repair_command
from clusters.core.health.issue import IssueCode
from clusters.core.health.lost_data import DATA_UNREADABLE
from clusters.core.health.status import MemberStatus
from clusters.core.hosts.systemd_layout import unit_name
from clusters.core.recommendations.action import (
    ActionKind,
    ClusterSituation,
    ObservedVoter,
    RecommendedAction,
)
from clusters.core.text import Text, say, say_count


def external_candidates(situation: ClusterSituation) -> Iterator[RecommendedAction]:
    """Yield the steps that only a person can take, on the cluster's machines."""
    if incident := situation.incident:
        yield RecommendedAction(
            offer=ActionKind.REPAIR_COMMANDS,
            words=incident.title,
            does=say("Shows the steps to run on the machines."),
            commands=(repair_command(situation.spec.name),),
            member=incident.member,
        )
    elif situation.code == IssueCode.FEWER_VOTERS:
        yield RecommendedAction(
            offer=ActionKind.REPAIR_COMMANDS,
            words=say("Add the missing members"),
            does=say("Shows the steps to run on the machines."),
            commands=situation.commands,
        )
    elif situation.code == IssueCode.DIFFERS:
        yield RecommendedAction(
            offer=ActionKind.TYPE,
            words=say("Compare the members' keys"),
            does=say(
                "Writes each member's snapshot and keys, with any secrets, to the "
                "current folder, and prints the differences."
            ),
            commands=situation.commands,
        )


def recommend_snapshot(
    situation: ClusterSituation, voter: ObservedVoter
) -> RecommendedAction:
    """Recommend a snapshot of a member that may have the last copy of the data."""
    return RecommendedAction(
        offer=ActionKind.TYPE,
        words=say("Save a snapshot of {member}", member=voter.spec.name),
        does=say("Writes all keys to backup.db in the current folder."),
        commands=(situation.etcdctl(voter, "snapshot save backup.db"),),
        member=voter.spec.name,
    )


def recommend_port_check(
    voters: Sequence[ObservedVoter], ports: Sequence[int]
) -> RecommendedAction:
    """Recommend finding the program that holds the members' ports."""
    first = voters[0].spec
    return RecommendedAction(
        offer=ActionKind.TYPE,
        words=say_count(
            len(ports),
            "Find out what uses port {ports}",
            "Find out what uses ports {ports}",
            ports=", ".join(map(str, ports)),
        ),
        does=say(
            "Run this on the host {host} to see which program listens on the port.",
            host=first.host,
        ),
        commands=tuple(f"sudo ss -ltnp 'sport = :{port}'" for port in ports),
        member=first.name,
        host=first.host,
    )


def recommend_log(
    situation: ClusterSituation, voter: ObservedVoter
) -> RecommendedAction:
    """Recommend reading a member's log, with the command if it is on a machine."""
    action = show_member(voter, _investigation_label(voter))
    spec, name = situation.spec, situation.spec.instance(voter.spec)
    if spec.capabilities.units:
        command = f"sudo journalctl -u {unit_name(name)}"
    elif spec.capabilities.containers and voter.spec.published_address:
        command = f"docker logs {name}"
    else:
        return action
    does = say(
        "For its full log, run this on the host {host}: {command}",
        host=voter.spec.host,
        command=command,
    )
    return replace(action, does=does, host=voter.spec.host)


def _investigation_label(voter: ObservedVoter) -> Text:
    if voter.is_stopped or voter.status == MemberStatus.CRASH_LOOP:
        return say("Find out why {member} stops", member=voter.spec.name)
    return say("Find out why {member} does not serve", member=voter.spec.name)


def show_member(voter: ObservedVoter, label: Text) -> RecommendedAction:
    """Link to the member table, which shows the status and last log lines."""
    return RecommendedAction(
        offer=ActionKind.MEMBER, words=label, member=voter.spec.name
    )


def _make_readable(_now: ClusterSituation, voter: ObservedVoter) -> RecommendedAction:
    label = say("Make the data of {member} readable", member=voter.spec.name)
    return show_member(voter, label)


def _free_disk(situation: ClusterSituation, voter: ObservedVoter) -> RecommendedAction:
    return RecommendedAction(
        offer=ActionKind.TYPE,
        words=say("Free disk space on {host}", host=voter.spec.host),
        does=say(
            "Run this on the host {host} to see the disk usage.",
            host=voter.spec.host,
        ),
        commands=(
            "docker system df" if situation.spec.capabilities.containers else "df -h",
        ),
        host=voter.spec.host,
        member=voter.spec.name,
    )


def _free_port(_now: ClusterSituation, voter: ObservedVoter) -> RecommendedAction:
    return recommend_port_check([voter], [voter.spec.client_port, voter.spec.peer_port])


BY_CAUSE: Mapping[
    str, Callable[[ClusterSituation, ObservedVoter], RecommendedAction]
] = {
    DATA_UNREADABLE: _make_readable,
    "disk_full": _free_disk,
    "port_in_use": _free_port,
}
