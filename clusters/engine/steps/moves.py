"""Steps that change a member's address, or hand its place to a successor."""

from dataclasses import dataclass

from clusters.core.etcd.ids import as_hex, as_hex_or_empty
from clusters.core.members.adoption import possible_entries
from clusters.core.observed import ListedMember, MemberReport, ObservedInstance
from clusters.core.outcome import Done, NotYet, Outcome
from clusters.core.text import say
from clusters.engine.health.cluster_id import is_member_serving
from clusters.engine.job import Job
from clusters.engine.probes import PROBE_TIMEOUT
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.membership import (
    PEER_SECONDS,
    POLL_SECONDS,
    MembershipState,
    fetch_membership,
    instance_failure,
)


class CommitAddress(StepHandler):
    """Store a member's new address while it has no instance on the former one.

    Its ID is stored too, because it can no longer be derived from the peer URL. Without
    a host, the step stores the cluster's bind address.
    """

    def evaluate(self, job: Job, observed: None) -> Outcome | None:
        if not job.step.host:
            result = {"bind_address": job.spec.next_bind_address}
            return Done(message=job.step.cause, result=result)
        new = job.spec.as_published().member(job.member.name)
        result = {
            **job.spec.rebinds.get(new.name, {}),
            "published_address": new.published_address,
            "etcd_id": as_hex_or_empty(job.spec.member_id(job.member)),
        }
        text = say("its endpoint is {endpoint}", endpoint=job.spec.endpoint(new))
        return Done(message=text, result=result)


@dataclass(frozen=True, kw_only=True, slots=True)
class RestartedState:
    """A restarted member's instance, and the member list once its peer port answers."""

    instance: ObservedInstance | None
    listed: MembershipState | None


class UpdatePeerUrl(StepHandler):
    """Set the member's peer URL in etcd; a restarted member does not announce it."""

    def observe(self, job: Job) -> RestartedState:
        answers = job.etcd.await_peer_answer(job.member.name, PEER_SECONDS)
        instance = job.driver.find_instance(job.instance)
        is_up = answers and instance_failure(job, instance) is None
        listed = fetch_membership(job) if is_up else None
        return RestartedState(instance=instance, listed=listed)

    def evaluate(self, job: Job, observed: RestartedState) -> Outcome | None:
        if (failure := instance_failure(job, observed.instance)) is not None:
            return failure
        name, url = job.member.name, job.spec.peer_url(job.member)
        entry = _find_entry(job, observed.listed)
        if entry is None:
            reason = say("{name} does not answer yet", name=name)
            return NotYet(why=reason, retry_in=POLL_SECONDS)
        if entry.peer_urls != (url,):
            return None
        text = say("peers reach it at {url}", url=url)
        return Done(message=text, result={"etcd_id": as_hex(entry.id)})

    def apply(self, job: Job, observed: RestartedState) -> None:
        if observed.listed and (entry := _find_entry(job, observed.listed)):
            url = job.spec.peer_url(job.member)
            observed.listed.calls.update_peer_url(entry.id, url)


def _find_entry(job: Job, listed: MembershipState | None) -> ListedMember | None:
    """Find the entry by ID, or by name: a manual restore gives members other IDs."""
    members = possible_entries(job.spec, job.member, listed.members if listed else ())
    found = [one for one in members if one.id == job.spec.member_id(job.member)]
    found += [one for one in members if one.name == job.member.name]
    return found[0] if found else None


class AwaitClients(StepHandler):
    """Request a pause for clients to switch; the journal does so with the result."""

    def evaluate(self, job: Job, observed: None) -> Outcome | None:
        return Done(message=job.step.cause)


class CommitMove(StepHandler):
    """Mark the old member as leaving once its successor serves; never rolled back."""

    def observe(self, job: Job) -> MemberReport:
        return job.etcd.probe(dict(job.spec.moves)[job.member.name], PROBE_TIMEOUT)

    def evaluate(self, job: Job, observed: MemberReport) -> Outcome | None:
        name = dict(job.spec.moves)[job.member.name]
        if is_member_serving(job.spec, job.spec.member(name), observed):
            return Done(message=say("{name} is serving", name=name))
        reason = say("{name} is not serving yet", name=name)
        return NotYet(why=reason, retry_in=POLL_SECONDS)
