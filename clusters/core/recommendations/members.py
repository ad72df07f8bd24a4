"""Candidates for the next step when members are not serving, the mildest first."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from clusters.core.etcd.topology import quorum
from clusters.core.health.absence import is_absent
from clusters.core.health.addresses import ADDRESS_CHANGED
from clusters.core.health.diagnosis import PERMANENT_CAUSES
from clusters.core.health.diagnosis.tls_causes import REJECTION_CAUSES
from clusters.core.health.lost_data import (
    DATA_REMOVED,
    DataLossRemedy,
    choose_data_loss_remedy,
)
from clusters.core.health.reachability import PANEL_CUT_OFF
from clusters.core.health.status import FROZEN, MemberStatus
from clusters.core.recommendations.action import (
    MAX_REPAIRS,
    ActionKind,
    ClusterSituation,
    ObservedVoter,
    RecommendedAction,
)
from clusters.core.recommendations.outside import BY_CAUSE, recommend_log, show_member
from clusters.core.recommendations.requests import build_host_request
from clusters.core.text import join_sentences, say

# A member that is silent for this long while the others serve is no longer starting.
HUNG_SECONDS = 60
# A restart writes the member's TLS files again, and makes it read its trusted CAs.
_CURED_BY_RESTART = {
    FROZEN,
    "certificate_invalid",
    "peer_authority_unknown",
    "tls_file_unusable",
    "tls_key_mismatch",
    "tls_revocation_list_unusable",
}
# The member cannot serve as it is, but a new one in its place can.
_NEEDS_NEW_MEMBER = {ADDRESS_CHANGED, DATA_REMOVED}


def member_candidates(situation: ClusterSituation) -> Iterator[RecommendedAction]:
    """Yield the candidates; the last one needs no guard."""
    if not situation.down:
        return
    if not situation.has_formed:
        yield _for_unformed_cluster(situation)
        return
    gone = [v for v in situation.down if v.is_lost or v.cause in _NEEDS_NEW_MEMBER]
    others = [voter for voter in situation.down if voter not in gone]
    unreachable = [voter for voter in others if voter.is_unreachable]
    present = [voter for voter in others if not voter.is_unreachable]
    size = len(situation.voters)
    remedy = choose_data_loss_remedy(
        voters=size, serving=len(situation.serving), lost=len(gone)
    )
    if remedy == DataLossRemedy.REPLACE:
        yield from (recommend_replacement(voter.spec.name) for voter in gone)
    yield from _for_known_causes(situation, present)
    if size - len(gone) - len(unreachable) >= quorum(size):
        yield from _for_members_with_data(situation, present)
    if unreachable:
        yield from _for_unreachable(situation, unreachable)
    elif gone and remedy == DataLossRemedy.RECOVER:
        yield from _for_lost_quorum(situation, gone)
    elif gone and remedy == DataLossRemedy.REPLACE:
        yield _recommend_removal(gone[0].spec.name)
    # Members that only lack a quorum come last.
    suspects = sorted(present or gone, key=lambda v: not is_absent(v.status, v.cause))
    yield from _investigate(situation, suspects[0])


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


def recommend_replacement(member: str) -> RecommendedAction:
    return RecommendedAction(
        offer=ActionKind.REPLACE,
        words=say("Replace {member}", member=member),
        does=say("A new member replaces it and copies the data."),
        member=member,
    )


def _recommend_removal(member: str) -> RecommendedAction:
    return RecommendedAction(
        offer=ActionKind.REMOVE,
        words=say("Remove {member}", member=member),
        does=say(
            "It cannot be replaced now. Add a member again once the others all serve."
        ),
        member=member,
    )


def _for_lost_quorum(
    situation: ClusterSituation, gone: Sequence[ObservedVoter]
) -> Iterator[RecommendedAction]:
    """Yield a recovery, and the statement that nothing helps if that is refused."""
    names = [v.spec.name for v in situation.voters if not (v in gone and v.is_lost)]
    if names:
        yield RecommendedAction(
            offer=ActionKind.RECOVER,
            words=say("Recover the cluster from {names}", names=", ".join(names)),
            does=say("Saves the surviving data and recreates all members from it."),
            member=names[0],
        )
    else:
        does = say("No member has usable data, so this needs a snapshot.")
        yield RecommendedAction(
            offer=ActionKind.RECOVER, words=say("Recover the cluster"), does=does
        )
    yield RecommendedAction(
        offer=ActionKind.NO_WAY_OUT,
        words=say("The panel cannot recover this cluster"),
        does=say(
            "If you have a snapshot file, upload it (etcdpanel snapshot upload FILE) "
            "and restore it."
        ),
    )


def _for_known_causes(
    situation: ClusterSituation, down: Sequence[ObservedVoter]
) -> Iterator[RecommendedAction]:
    """Yield what to fix on a host. The panel may have given up starting the member."""
    for voter in down:
        if voter.cause in BY_CAUSE:
            action = BY_CAUSE[voter.cause](situation, voter)
            yield replace(action, fallback=ActionKind.RESTART)
            yield action


def _for_members_with_data(
    situation: ClusterSituation, down: Sequence[ObservedVoter]
) -> Iterator[RecommendedAction]:
    for voter in down:
        if voter.cause in PERMANENT_CAUSES:  # this release rejects its data
            yield recommend_log(situation, voter)
    hung = [voter for voter in down if _needs_restart(situation, voter)]
    is_frozen = all(voter.cause == FROZEN for voter in hung)
    if len(hung) > 1 and is_frozen and not situation.serving:
        yield _recommend_restart(hung)
    yield from (_recommend_restart([voter]) for voter in hung)
    if stopped := [voter for voter in down if voter.is_stopped]:
        yield from _for_stopped(situation, stopped)


def _needs_restart(situation: ClusterSituation, voter: ObservedVoter) -> bool:
    """Return whether a member hangs; one that only lacks a quorum does not."""
    if voter.cause in _CURED_BY_RESTART:
        return True
    # A rejected client may be the panel's own probe, which explains nothing.
    is_unexplained = voter.cause in {"", *(one.code for one in REJECTION_CAUSES)}
    is_silent = voter.status == MemberStatus.UNREACHABLE and is_unexplained
    return is_silent and bool(situation.serving) and voter.seconds >= HUNG_SECONDS


def _recommend_restart(voters: Sequence[ObservedVoter]) -> RecommendedAction:
    names = [voter.spec.name for voter in voters]
    return RecommendedAction(
        offer=ActionKind.RESTART,
        words=say("Restart {name}", name=", ".join(names)),
        does=say("A restart keeps the member's data."),
        member=names[0] if len(names) == 1 else "",
    )


def _for_stopped(
    situation: ClusterSituation, stopped: Sequence[ObservedVoter]
) -> Iterator[RecommendedAction]:
    for voter in stopped:
        if voter.spec.is_stopped:
            yield RecommendedAction(
                offer=ActionKind.START,
                words=say("Start {member}", member=voter.spec.name),
                does=say(
                    "A user stopped this member, so the panel does not restart it."
                ),
                member=voter.spec.name,
            )
    names = ", ".join(voter.spec.name for voter in stopped)
    if situation.is_paused:
        yield RecommendedAction(
            offer=ActionKind.RESUME,
            words=say("Resume automatic repair"),
            does=say("The panel then starts {names} again.", names=names),
        )
    elif situation.repairs < MAX_REPAIRS:
        label = say("Wait: the panel starts {names} again", names=names)
        yield RecommendedAction(
            offer=ActionKind.NOTHING, words=label, is_automatic=True
        )
    else:
        limit = say(
            "The panel tried {count} times in ten minutes and pauses now.",
            count=situation.repairs,
        )
        for action in _after_repair_limit(situation, stopped):
            yield replace(action, does=join_sentences(limit, action.does))


def _after_repair_limit(
    situation: ClusterSituation, stopped: Sequence[ObservedVoter]
) -> Iterator[RecommendedAction]:
    if situation.unfinished == "repair" and situation.repairs == MAX_REPAIRS:
        yield RecommendedAction(offer=ActionKind.RETRY, words=say("Retry the repair"))
        return
    has_failed = situation.unfinished in {"repair", "restart"}
    # Without a quorum, a restart of the cluster starts all absent members at once.
    if len(stopped) > 1 and not (situation.serving or has_failed):
        yield _recommend_restart(stopped)
    yield from _investigate(situation, stopped[0])


def _investigate(
    situation: ClusterSituation, voter: ObservedVoter
) -> Iterator[RecommendedAction]:
    action = recommend_log(situation, voter)
    if is_absent(voter.status, voter.cause):
        yield replace(action, fallback=ActionKind.RESTART)
    yield action


def _for_unreachable(
    situation: ClusterSituation, unreachable: Sequence[ObservedVoter]
) -> Iterator[RecommendedAction]:
    """Yield checking a host, with what to do if it does not return."""
    cut_off = [voter for voter in unreachable if voter.cause == PANEL_CUT_OFF]
    voter = min(
        unreachable,
        key=lambda one: (
            build_host_request(one.spec.host, one.host_trouble) is None,
            one in cut_off,
        ),
    )
    if voter in cut_off and voter.is_host_usable:
        label = say(
            "Find out why the panel cannot reach {member}", member=voter.spec.name
        )
        yield show_member(voter, label)
        return
    down_hosts = (one.spec.host for one in unreachable if not one.is_host_usable)
    hosts = dict.fromkeys((voter.spec.host, *down_hosts))
    action = RecommendedAction(
        offer=ActionKind.HOSTS,
        words=say("Check the hosts {hosts}", hosts=", ".join(hosts))
        if len(hosts) > 1
        else say("Check the host {host}", host=voter.spec.host),
        does=voter.host_trouble.cure,
        member=voter.spec.name,
        host=voter.spec.host,
        request=build_host_request(voter.spec.host, voter.host_trouble),
    )
    if not situation.serving:
        yield replace(action, fallback=ActionKind.RECOVER)
    elif not cut_off and len(situation.serving) >= quorum(len(situation.voters)):
        yield replace(action, fallback=ActionKind.REPLACE)
        # Offer no removal while the host may still be usable.
        if len(situation.down) > 1 and not voter.is_host_usable:
            yield replace(action, fallback=ActionKind.REMOVE)
    yield action
