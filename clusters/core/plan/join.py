"""Steps that add a member to a running cluster: as a learner, then as a voter."""

from collections.abc import Iterator

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Step, StepKind, member_step
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import say


def image_steps(
    spec: ClusterSpec, host: str, observed: ObservedCluster
) -> Iterator[Step]:
    """Yield a step that downloads the release if the host lacks it."""
    observed_host = observed.hosts.get(host)
    if observed_host is None or observed_host.image is None:
        cause = say("{host} does not have the image", host=host)
        if not spec.capabilities.images:
            cause = say("not installed on {host}", host=host)
        yield Step(
            kind=StepKind.PULL_IMAGE, target=spec.version, host=host, cause=cause
        )


def join_steps(spec: ClusterSpec, member: MemberSpec) -> Iterator[Step]:
    """Yield the remaining steps for a new member, whether or not it has joined."""
    if member.waits_to_join:
        yield member_step(
            member, StepKind.CREATE_VOLUME, say("stores the new member's data")
        )
        cause = say("joins as a learner to copy the data")
        yield member_step(member, StepKind.JOIN_CLUSTER, cause)
    yield member_step(member, StepKind.CREATE_MEMBER, say("does not exist yet"))
    yield member_step(member, StepKind.START_MEMBER, say("not running yet"))
    if member.waits_to_join:
        cause = say("etcd can wait 7 s before it answers clients")
        yield member_step(member, StepKind.RESTART_STALLED_LEARNER, cause)
    yield from promotion_steps(spec, member)


def promotion_steps(spec: ClusterSpec, member: MemberSpec) -> Iterator[Step]:
    """Yield the remaining steps for a learner that has started."""
    cause = say("becomes a voter once it has caught up")
    yield member_step(member, StepKind.PROMOTE_MEMBER, cause)
    if spec.capabilities.restarts_members:
        cause = say("restarts automatically once it votes")
        yield member_step(member, StepKind.SET_RESTART_POLICY, cause)
    yield member_step(member, StepKind.AWAIT_MEMBER, say("the member must serve"))
