"""Recommended actions for members that are not serving."""

import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from clusters.core.etcd.access import Endpoint
from clusters.core.etcd.topology import quorum
from clusters.core.health.diagnosis import PERMANENT_CAUSES
from clusters.core.health.lost_data import (
    DATA_UNREADABLE,
    DataLossRemedy,
    choose_data_loss_remedy,
    is_lost,
)
from clusters.core.health.reachability import PANEL_CUT_OFF, UNREACHABLE_CAUSES
from clusters.core.health.status import FROZEN, MemberStatus
from clusters.core.hosts.systemd_layout import unit_name
from clusters.core.recommendations.action import (
    MAX_REPAIRS,
    ActionKind,
    ClusterSituation,
    ObservedVoter,
    RecommendedAction,
)
from clusters.core.text import Text, say, say_count


def recommend_for_members(situation: ClusterSituation) -> RecommendedAction | None:
    """Recommend an action for the most urgent member that is down.

    The order is: lost data, known causes, stopped members, unresponsive members.
    """
    if not situation.down:
        return None
    if not situation.has_formed:
        return _for_unformed_cluster(situation)
    return _for_lost_data(situation) or _for_members_with_data(situation)


def _for_members_with_data(situation: ClusterSituation) -> RecommendedAction:
    down = [voter for voter in situation.down if not is_lost(voter.status, voter.cause)]
    known = next((voter for voter in down if voter.cause in _BY_CAUSE), None)
    if known is not None:
        return _BY_CAUSE[known.cause](situation, known)
    stopped = [voter for voter in down if voter.is_stopped]
    if stopped:
        return _for_stopped(situation, stopped)
    # Prefer members on unreachable hosts: the others may only be waiting for them.
    return _for_unreachable(situation, down) or _investigate(situation, down[0])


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
    )


def _for_unformed_cluster(situation: ClusterSituation) -> RecommendedAction:
    """Recommend repeating the create: a cluster that never formed is not repaired."""
    if situation.unfinished:
        return RecommendedAction(
            offer=ActionKind.RETRY,
            words=say("Retry the create"),
            does=say("Creates and starts the missing resources."),
        )
    return RecommendedAction(
        offer=ActionKind.DELETE,
        words=say("Delete and recreate the cluster"),
        does=say(
            "The cluster never formed. The next page lists the resources to remove."
        ),
    )


def _for_lost_data(situation: ClusterSituation) -> RecommendedAction | None:
    """Recommend an action for lost data; None if others must be restarted first."""
    lost = [voter for voter in situation.down if is_lost(voter.status, voter.cause)]
    if not lost:
        return _for_unusable_data(situation)
    remedy = choose_data_loss_remedy(
        voters=len(situation.voters), serving=len(situation.serving), lost=len(lost)
    )
    if remedy == DataLossRemedy.REPLACE:
        return recommend_replacement(lost[0].spec.name)
    if remedy == DataLossRemedy.START_OTHERS:
        return None
    survivors = [voter.spec.name for voter in situation.voters if voter not in lost]
    if not survivors:
        does = say("No member has usable data, so this needs a snapshot.")
        return RecommendedAction(
            offer=ActionKind.RECOVER, words=say("Recover the cluster"), does=does
        )
    return RecommendedAction(
        offer=ActionKind.RECOVER,
        words=say("Recover the cluster from {names}", names=", ".join(survivors)),
        does=say("Saves the surviving data and recreates all members from it."),
        member=survivors[0],
    )


def _for_unusable_data(situation: ClusterSituation) -> RecommendedAction | None:
    """Recommend reading the log of a member whose data this release rejects."""
    voter = next(
        (voter for voter in situation.down if voter.cause in PERMANENT_CAUSES), None
    )
    return _investigate(situation, voter) if voter else None


def recommend_replacement(member: str) -> RecommendedAction:
    return RecommendedAction(
        offer=ActionKind.REPLACE,
        words=say("Replace {member}", member=member),
        does=say("A new member replaces it and copies the data."),
        member=member,
    )


def _start_manually(voter: ObservedVoter) -> RecommendedAction:
    return RecommendedAction(
        offer=ActionKind.START,
        words=say("Start {member}", member=voter.spec.name),
        does=say("A user stopped this member, so the panel does not restart it."),
        member=voter.spec.name,
    )


def _for_stopped(
    situation: ClusterSituation, stopped: Sequence[ObservedVoter]
) -> RecommendedAction:
    stopped_by_user = next((voter for voter in stopped if voter.spec.is_stopped), None)
    if stopped_by_user is not None:
        return _start_manually(stopped_by_user)
    names = ", ".join(voter.spec.name for voter in stopped)
    if situation.is_paused:
        return RecommendedAction(
            offer=ActionKind.RESUME,
            words=say("Resume automatic repair"),
            does=say("The panel then starts {names} again.", names=names),
        )
    if situation.repairs < MAX_REPAIRS:
        label = say("Wait: the panel starts {names} again", names=names)
        return RecommendedAction(offer=ActionKind.NOTHING, words=label)
    if situation.unfinished == "repair":
        return RecommendedAction(
            offer=ActionKind.RETRY,
            words=say("Retry the repair"),
            does=say(
                "The panel tried {count} times in ten minutes and pauses now.",
                count=situation.repairs,
            ),
        )
    return _investigate(situation, stopped[0])


def _for_unreachable(
    situation: ClusterSituation, down: Sequence[ObservedVoter]
) -> RecommendedAction | None:
    """Recommend checking a host, and say what to do if it does not return."""
    unreachable = [
        voter
        for voter in down
        if voter.cause in UNREACHABLE_CAUSES or not voter.is_host_usable
    ]
    if not unreachable:
        return None
    cut_off = [voter for voter in unreachable if voter.cause == PANEL_CUT_OFF]
    voter = next((one for one in unreachable if one not in cut_off), unreachable[0])
    if voter in cut_off and voter.is_host_usable:
        label = say(
            "Find out why the panel cannot reach {member}", member=voter.spec.name
        )
        return _show_member(voter, label)
    fallback = None
    if not situation.serving:
        fallback = ActionKind.RECOVER
    elif not cut_off and len(situation.serving) >= quorum(len(situation.voters)):
        fallback = ActionKind.REPLACE
    down_hosts = (one.spec.host for one in unreachable if not one.is_host_usable)
    hosts = dict.fromkeys((voter.spec.host, *down_hosts))
    return RecommendedAction(
        offer=ActionKind.HOSTS,
        words=say("Check the hosts {hosts}", hosts=", ".join(hosts))
        if len(hosts) > 1
        else say("Check the host {host}", host=voter.spec.host),
        member=voter.spec.name,
        fallback=fallback,
    )


def _investigate(
    situation: ClusterSituation, voter: ObservedVoter
) -> RecommendedAction:
    """Recommend reading a member's log, with the command if it is on a machine."""
    action = _show_member(voter, _investigation_label(voter))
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
    return replace(action, does=does)


def _investigation_label(voter: ObservedVoter) -> Text:
    if voter.is_stopped or voter.status == MemberStatus.CRASH_LOOP:
        return say("Find out why {member} stops", member=voter.spec.name)
    return say("Find out why {member} does not serve", member=voter.spec.name)


def _show_member(voter: ObservedVoter, label: Text) -> RecommendedAction:
    """Link to the member table, which shows the status and last log lines."""
    return RecommendedAction(
        offer=ActionKind.MEMBER, words=label, member=voter.spec.name
    )


def _make_readable(_now: ClusterSituation, voter: ObservedVoter) -> RecommendedAction:
    label = say("Make the data of {member} readable", member=voter.spec.name)
    return _show_member(voter, label)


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
        member=voter.spec.name,
    )


def _free_port(_now: ClusterSituation, voter: ObservedVoter) -> RecommendedAction:
    return recommend_port_check([voter], [voter.spec.client_port, voter.spec.peer_port])


def _unfreeze(situation: ClusterSituation, voter: ObservedVoter) -> RecommendedAction:
    name = shlex.quote(situation.spec.instance(voter.spec))
    line = f"docker unpause {name} || docker kill --signal=CONT {name}"
    if situation.spec.capabilities.units:
        line = f"sudo systemctl kill --signal=CONT {unit_name(name)}"
    elif not situation.spec.capabilities.containers:
        address = situation.spec.bind_address_of(voter.spec)
        listen = Endpoint(host=address, port=voter.spec.peer_port)
        url = f"listen-peer-urls={listen.url}"
        line = f"pkill -CONT -f {url}"
    return RecommendedAction(
        offer=ActionKind.TYPE,
        words=say("Unfreeze {member}", member=voter.spec.name),
        does=say(
            "Run this on the host {host} to resume the frozen member.",
            host=voter.spec.host,
        ),
        commands=(line,),
        member=voter.spec.name,
    )


_BY_CAUSE: Mapping[
    str, Callable[[ClusterSituation, ObservedVoter], RecommendedAction]
] = {
    DATA_UNREADABLE: _make_readable,
    "disk_full": _free_disk,
    "port_in_use": _free_port,
    FROZEN: _unfreeze,
}
