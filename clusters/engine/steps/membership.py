"""Steps that change cluster membership, as `etcdctl member` does."""

from collections.abc import Mapping
from dataclasses import dataclass, replace

from clusters.core.errors import Unavailable
from clusters.core.etcd.topology import quorum
from clusters.core.health.partitions import parse_active_peers
from clusters.core.members.adoption import possible_entries
from clusters.core.observed import ListedMember, ObservedInstance, RunState
from clusters.core.operations.advice import TRY_AGAIN, repair_first
from clusters.core.operations.observations import summarize_reports
from clusters.core.outcome import Done, Failed, NotYet, Outcome
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import say
from clusters.engine.job import Job
from clusters.engine.probes import PROBE_TIMEOUT, has_open_stream, probe_members
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.health import EXTENDED_PROBE_TIMEOUT
from clusters.engine.steps.members import exit_failure, missing_instance_failure
from clusters.engine.steps.peer_links import check_peer_links
from clusters.etcd.membership import Membership

POLL_SECONDS = 0.1
# A learner that died could be promoted, and would cost the cluster its quorum.
PEER_SECONDS = 0.5
# Longer than the 5 s for which etcd may refuse changes after a voter has reconnected.
SECONDS_PER_VOTER = 7.0


@dataclass(frozen=True, kw_only=True, slots=True)
class MembershipState:
    """The member list from the voter behind `calls`; `serving` holds member IDs.

    `by_name` has the IDs that members report, `leader` the leader's ID. `alarmed` holds
    the IDs of members with alarms, if those were queried.
    """

    calls: Membership
    members: tuple[ListedMember, ...]
    serving: frozenset[int]
    by_name: Mapping[str, int]
    leader: int
    alarmed: frozenset[int] = frozenset()

    @property
    def orphaned_alarms(self) -> frozenset[int]:
        """Return removed members that still have alarms, which etcd never clears."""
        return self.alarmed - {member.id for member in self.members} - {0}


class LeaveCluster(StepHandler):
    """Remove the old member from etcd's member list, whatever its state."""

    def observe(self, job: Job) -> MembershipState:
        listed = fetch_membership(job)
        if isinstance(self.evaluate(job, listed), Failed):
            listed = fetch_membership(job, EXTENDED_PROBE_TIMEOUT)
        return replace(listed, alarmed=listed.calls.alarmed())

    def evaluate(self, job: Job, observed: MembershipState) -> Outcome | None:
        old = _find_old_entry(job, observed)
        if old is None and observed.orphaned_alarms:
            return None
        if old is None:
            return Done(message=say("{name} has left", name=job.member.name))
        others = [m for m in observed.members if m.id != old.id and not m.is_learner]
        serving = sum(member.id in observed.serving for member in others)
        if serving >= quorum(len(others)):
            return None
        return Failed(
            code="breaks_quorum",
            why=say(
                "Without this member, the cluster has no quorum: {serving} of {voters} "
                "other members serving, {needed} needed.",
                serving=serving,
                voters=len(others),
                needed=quorum(len(others)),
            ),
            advice=repair_first(job.spec),
        )

    def apply(self, job: Job, observed: MembershipState) -> None:
        old = _find_old_entry(job, observed)
        if old is not None:
            _choose_voter(job, observed).remove(old.id)
        for member_id in observed.orphaned_alarms:
            observed.calls.disarm(member_id)


class RemoveUnknownMember(StepHandler):
    """Remove a member that was added outside the panel."""

    def observe(self, job: Job) -> MembershipState:
        return fetch_membership(job)

    def evaluate(self, job: Job, observed: MembershipState) -> Outcome | None:
        if int(job.step.target, 16) in {member.id for member in observed.members}:
            return None
        return Done(message=say("{name} has left", name=job.step.target))

    def apply(self, job: Job, observed: MembershipState) -> None:
        # Only the leader is asked: this step relies on its check of the quorum.
        observed.calls.remove(int(job.step.target, 16))


class JoinCluster(StepHandler):
    """Add the new member as a learner, so that it can start."""

    def observe(self, job: Job) -> MembershipState:
        return fetch_membership(job)

    def evaluate(self, job: Job, observed: MembershipState) -> Outcome | None:
        new = _find_entry(job.spec, job.member, observed.members)
        if new is None:
            return None
        result = {
            "etcd_id": f"{new.id:x}",
            "initial_cluster": _build_initial_cluster(
                job.member, new, observed.members
            ),
        }
        text = say("{name} has the ID {id}", name=job.member.name, id=result["etcd_id"])
        return Done(message=text, result=result)

    def apply(self, job: Job, observed: MembershipState) -> None:
        _choose_voter(job, observed).add_learner(job.spec.peer_url(job.member))


@dataclass(frozen=True, kw_only=True, slots=True)
class LearnerState:
    """The member list, the learner's instance, and whether the learner responds."""

    listed: MembershipState
    instance: ObservedInstance | None
    answers: bool


class PromoteMember(StepHandler):
    """Promote the learner to a voter once it has caught up."""

    def observe(self, job: Job) -> LearnerState:
        return LearnerState(
            listed=fetch_membership(job),
            instance=job.driver.find_instance(job.instance),
            answers=job.etcd.await_peer_answer(job.member.name, PEER_SECONDS),
        )

    def evaluate(self, job: Job, observed: LearnerState) -> Outcome | None:
        new, name = (
            _find_entry(job.spec, job.member, observed.listed.members),
            job.member.name,
        )
        if new is None:
            return Failed(
                code="member_removed",
                why=say("{name} was removed from the cluster meanwhile.", name=name),
                advice=TRY_AGAIN,
            )
        if not new.is_learner:
            return Done(message=say("{name} is a voting member", name=name))
        if (failure := instance_failure(job, observed.instance)) is not None:
            return failure
        if not observed.answers:
            reason = say("{name} does not answer yet", name=name)
            return NotYet(why=reason, retry_in=POLL_SECONDS)
        listed = observed.listed
        ids = {
            n: found for n, found in listed.by_name.items() if found in listed.serving
        }
        return check_peer_links(job, ids | {name: new.id}, name)

    def apply(self, job: Job, observed: LearnerState) -> None:
        new = _find_entry(job.spec, job.member, observed.listed.members)
        if new is not None:
            observed.listed.calls.promote(new.id)

    def verify(self, job: Job, observed: LearnerState) -> Outcome | None:
        outcome = self.evaluate(job, observed)
        if outcome is None:
            reason = say("{name} is copying the data", name=job.member.name)
            return NotYet(why=reason, retry_in=POLL_SECONDS)
        return outcome


def instance_failure(job: Job, observed: ObservedInstance | None) -> Failed | None:
    """Return a failure if the instance has exited, is missing or is foreign."""
    if observed is not None and observed.state == RunState.EXITED:
        return exit_failure(job, job.instance, observed)
    return missing_instance_failure(job, observed)


def fetch_membership(job: Job, seconds: float = PROBE_TIMEOUT) -> MembershipState:
    """Fetch the member list from a serving voter, preferably the leader."""
    reports = probe_members(job.spec, job.backends, seconds)
    job.record(summarize_reports(reports))
    serving = {name: report for name, report in reports.items() if report.serves}
    if not serving:
        raise Unavailable(
            say("No member of {name} is serving.", name=job.spec.name), code="no_quorum"
        )
    leaders = [
        name for name, report in serving.items() if report.leader_id == report.member_id
    ]
    voter = job.spec.member(leaders[0] if leaders else next(iter(serving)))
    client = job.etcd.membership(voter.name)
    return MembershipState(
        calls=client,
        members=client.listed(),
        serving=frozenset(report.member_id for report in serving.values()),
        by_name={name: report.member_id for name, report in reports.items()},
        leader=reports[voter.name].leader_id,
    )


def _choose_voter(job: Job, observed: MembershipState) -> Membership:
    """Return a client of the leader or, as the step goes on, of each follower in turn.

    A voter answers "unhealthy cluster" while it lists too few peers as active, and a
    restarted peer can stay listed as inactive (see `has_open_stream`). Followers that
    the leader really cannot reach are skipped.
    """
    turn = int(job.waited // SECONDS_PER_VOTER)
    names = {i: name for name, i in observed.by_name.items() if i in observed.serving}
    if not turn or observed.leader not in names:
        return observed.calls
    leader = names[observed.leader]
    active = parse_active_peers(job.etcd.metrics(leader, PROBE_TIMEOUT)) or ()
    voters = [observed.leader] + [
        peer
        for peer in sorted(names.keys() - {observed.leader})
        if peer in active or has_open_stream(job.spec, job.backends, leader, peer)
    ]
    return job.etcd.membership(names[voters[turn % len(voters)]])


def _find_entry(
    spec: ClusterSpec,
    member: MemberSpec,
    listed: tuple[ListedMember, ...],
    *,
    by_name: bool = False,
) -> ListedMember | None:
    """Find a member's entry by peer URL, since it has no name until it starts.

    `by_name` falls back to the name, in case its URL was changed externally.
    """
    url = spec.peer_url(member)
    own = possible_entries(spec, member, listed)
    found = [one for one in own if url in one.peer_urls]
    if not found and by_name:
        found = [one for one in listed if one.name == member.name]
    return found[0] if found else None


def _find_old_entry(job: Job, observed: MembershipState) -> ListedMember | None:
    """Find the old member, ignoring an unnamed learner from an earlier attempt."""
    found = _find_entry(job.spec, job.member, observed.members, by_name=True)
    is_new = found is not None and found.is_learner and not found.name
    is_new = is_new and job.member.name not in job.spec.named
    return None if is_new else found


def _build_initial_cluster(
    member: MemberSpec, new: ListedMember, listed: tuple[ListedMember, ...]
) -> str:
    """Build `--initial-cluster`, with placeholder names for unstarted members."""
    names = {one.id: one.name or f"unstarted-{one.id:x}" for one in listed}
    names[new.id] = member.name
    return ",".join(f"{names[one.id]}={url}" for one in listed for url in one.peer_urls)
