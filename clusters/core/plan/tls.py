"""Plans that enable TLS on a running cluster or rotate its CAs.

A member's state is committed while it does not run, so whatever starts it later uses
the stored state. Only a change of its own certificates needs no restart.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind, hand_over_steps, member_step
from clusters.core.plan.discovery import dns_refresh_steps
from clusters.core.plan.join import image_steps
from clusters.core.plan.lifecycle import get_start_step_kinds
from clusters.core.plan.membership import quorum_check, with_target_members
from clusters.core.plan.order import in_sequence
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import Text, say
from clusters.core.tls.stages import with_cluster_state
from clusters.core.tls_state import TlsMode, TlsState


def with_tls_rounds(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition with the states that the request's members go through."""
    rounds = tuple(map(TlsState.from_json, request.get("tls_then", ())))
    return replace(with_target_members(spec, request), tls_rounds=rounds)


def plan_tls_change(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    check = quorum_check(spec)
    changes_urls = spec.tls.mode != spec.tls_rounds[-1].mode
    images = [s for host in spec.hosts for s in image_steps(spec, host, observed)]
    dns = dns_refresh_steps(spec, observed) if changes_urls else ()
    return in_sequence((check, *images, *_round_steps(spec, observed), *dns))


def tls_rollback_target(
    current: ClusterSpec, _planned: ClusterSpec, stopped: Collection[str]
) -> ClusterSpec:
    """Return the definition that leads all members back to the cluster's state.

    The member stopped last comes first, because it may still be down.
    """
    changed = (member.name for member in current.members if member.tls)
    named = tuple(dict.fromkeys((*stopped, *changed)))
    return replace(current, named=named, tls_rounds=(current.tls,))


def plan_tls_rollback(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    cause = say("rolling back the change")
    steps: list[Step] = []
    for member in spec.about:
        exists = _has_instance(spec, member, observed)
        steps += _member_steps(spec, member, spec.tls, cause, exists=exists)
        if member.tls and not _needs_restart(spec, member, spec.tls):
            steps.append(member_step(member, StepKind.INSTALL_TLS, cause))
    return in_sequence(steps)


def plan_ca_replacement(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan restarting all members together: old and new ones refuse each other."""
    cause = _describe(spec.tls_rounds[-1])
    existing = [m for m in spec.about if _has_instance(spec, m, observed)]
    missing = [m for m in spec.about if m not in existing]
    hosts = dict.fromkeys(member.host for member in missing)
    return in_sequence(
        (
            *(step for host in hosts for step in image_steps(spec, host, observed)),
            *(member_step(m, StepKind.STOP_MEMBER, cause) for m in existing),
            _commit_step(spec),
            *(member_step(m, StepKind.CREATE_MEMBER, cause) for m in missing),
            *(member_step(m, get_start_step_kinds(m)[0], cause) for m in spec.about),
            *(step for m in spec.about for step in _serving_steps(spec, m)),
            *(_install_step(m) for m in spec.about if m.role != Role.PROXY),
        )
    )


def _round_steps(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[Step]:
    for number, state in enumerate(spec.tls_rounds):
        cause = _describe(state)
        for member in spec.about:
            exists = number > 0 or _has_instance(spec, member, observed)
            yield from _member_steps(spec, member, state, cause, exists=exists)
            if state.has_certificates and member.role != Role.PROXY:
                yield _install_step(member)
        yield _commit_step(spec)
        spec = with_cluster_state(spec, state)


def _member_steps(
    spec: ClusterSpec, member: MemberSpec, state: TlsState, cause: Text, *, exists: bool
) -> Iterator[Step]:
    """Yield the steps that lead to a member serving in this state.

    One that has it already may have been interrupted at any later step.
    """
    now = spec.tls_of(member)
    is_recreated = now.mode != state.mode
    if exists and _needs_restart(spec, member, state):
        if member.role == Role.VOTER:
            yield from hand_over_steps(spec, member)
        yield member_step(member, StepKind.STOP_MEMBER, cause)
    if exists and is_recreated:
        reason = say("recreating the member (data is kept)")
        yield member_step(member, StepKind.REMOVE_MEMBER, reason)
    if now != state:
        yield member_step(member, StepKind.COMMIT_TLS, say("the member keeps its ID"))
        if exists and not _needs_restart(spec, member, state):
            return
    if is_recreated or not exists:
        yield member_step(member, StepKind.CREATE_MEMBER, cause)
    yield member_step(member, get_start_step_kinds(member)[0], cause)
    if spec.tls.mode == TlsMode.MIXED:
        url = spec.peer_url(replace(member, tls=state))
        reason = say("peers reach it at {url}", url=url)
        yield member_step(member, StepKind.UPDATE_PEER_URL, reason)
    yield from _serving_steps(spec, member)


def _serving_steps(spec: ClusterSpec, member: MemberSpec) -> Iterator[Step]:
    _, wait = get_start_step_kinds(member)
    yield member_step(member, wait, say("the member must serve again"))
    if spec.capabilities.restarts_members:
        cause = say("restarts automatically once it serves")
        yield member_step(member, StepKind.SET_RESTART_POLICY, cause)


def _needs_restart(spec: ClusterSpec, member: MemberSpec, state: TlsState) -> bool:
    """Return whether the flags or the trusted CAs change; etcd reads them once."""
    now = spec.tls_of(member)
    if member.role == Role.PROXY:
        return now != state
    return (now.mode, now.trusted) != (state.mode, state.trusted)


def _has_instance(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster
) -> bool:
    """Return whether the member has an instance, or may have one on a silent host."""
    host = observed.hosts[member.host]
    return not host.facts.usable or spec.instance(member) in host.instances


def _install_step(member: MemberSpec) -> Step:
    cause = say("only a handshake shows what the member accepts")
    return member_step(member, StepKind.INSTALL_TLS, cause)


def _commit_step(spec: ClusterSpec) -> Step:
    cause = say("all members use these settings")
    return Step(kind=StepKind.COMMIT_TLS, target=spec.name, cause=cause)


def _describe(state: TlsState) -> Text:
    if state.mode == TlsMode.OFF:
        return say("serving http only")
    if state.mode == TlsMode.MIXED:
        return say("serving http and https")
    if state.is_rotating:
        return say("trusting the old and the new CAs")
    return say("serving https only, with CA {number}", number=state.issuer)
