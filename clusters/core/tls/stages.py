"""The stages of enabling TLS and of a CA rotation, and the states that they lead to.

Members are changed one at a time, so two consecutive states must work together.
"""

from dataclasses import replace
from enum import StrEnum

from clusters.core.spec import ClusterSpec
from clusters.core.tls_state import NO_TLS, TlsMode, TlsState


class Stage(StrEnum):
    """The kinds of operation that change a cluster's TLS state."""

    ENABLE_TLS = "enable_tls"
    FINISH_TLS = "finish_tls"
    UNDO_TLS = "undo_tls"
    ROTATE_CA = "rotate_ca"
    FINISH_ROTATION = "finish_rotation"
    UNDO_ROTATION = "undo_rotation"
    # Without an overlap of old and new: the old CAs are expired, lost or compromised.
    REPLACE_CA = "replace_ca"


# These may bring a new generation of CAs.
FIRST_STAGES = frozenset({Stage.ENABLE_TLS, Stage.ROTATE_CA, Stage.REPLACE_CA})


def member_states(spec: ClusterSpec) -> frozenset[TlsState]:
    return frozenset(map(spec.tls_of, spec.members))


def generations_in_use(spec: ClusterSpec) -> frozenset[int]:
    """Return the generations that the cluster or any member trusts."""
    states = (spec.tls, *member_states(spec))
    return frozenset(generation for state in states for generation in state.trusted)


def incoming_generation(spec: ClusterSpec) -> int:
    """Return the generation that an unfinished change introduces; 0 without one."""
    used = generations_in_use(spec)
    is_changing = len(used) > 1 or spec.tls.mode != TlsMode.ON
    return max(used, default=0) if is_changing else 0


def available_stages(spec: ClusterSpec) -> tuple[Stage, ...]:
    """Return the rolling stages that can follow; the first leads forward."""
    states = member_states(spec) | {spec.tls}
    if spec.tls.mode != TlsMode.ON:
        modes = {state.mode for state in states}
        if TlsMode.ON in modes:
            return (Stage.FINISH_TLS,)
        forward = Stage.ENABLE_TLS if TlsMode.OFF in modes else Stage.FINISH_TLS
        return (forward, Stage.UNDO_TLS) if TlsMode.MIXED in modes else (forward,)
    if not (incoming := incoming_generation(spec)):
        return (Stage.ROTATE_CA,)
    if any(state.issuer == incoming for state in states):
        return (Stage.FINISH_ROTATION,)
    is_trusted = all(state.is_rotating for state in states)
    forward = Stage.FINISH_ROTATION if is_trusted else Stage.ROTATE_CA
    return forward, Stage.UNDO_ROTATION


def plan_rounds(spec: ClusterSpec, stage: Stage, new: int) -> tuple[TlsState, ...]:
    """Return the states that all members get in turn; `new` is the new generation."""
    now = spec.tls
    only_new = TlsState(mode=TlsMode.ON, trusted=(new,), issuer=new)
    if stage == Stage.FINISH_ROTATION and now.issuer != new:
        # A member that drops the old CA refuses peers with an old certificate.
        return replace(now, issuer=new), only_new
    states = {
        Stage.ENABLE_TLS: replace(only_new, mode=TlsMode.MIXED),
        Stage.UNDO_TLS: NO_TLS,
        Stage.ROTATE_CA: replace(now, trusted=(now.issuer, new)),
        Stage.UNDO_ROTATION: replace(now, trusted=(now.issuer,)),
        Stage.REPLACE_CA: replace(only_new, mode=now.mode),
    }
    return (states.get(stage, only_new),)


def next_state(spec: ClusterSpec) -> TlsState:
    """Return the state of the operation's current round."""
    remaining = (state for state in spec.tls_rounds if state != spec.tls)
    return next(remaining, spec.tls_rounds[-1])


def with_member_state(spec: ClusterSpec, name: str, state: TlsState) -> ClusterSpec:
    """Return the definition with one member in this state."""
    own = None if state == spec.tls else state
    members = (replace(m, tls=own) if m.name == name else m for m in spec.members)
    return replace(spec, members=tuple(members))


def with_cluster_state(spec: ClusterSpec, state: TlsState) -> ClusterSpec:
    """Return the definition with all members, and those that join, in this state."""
    members = tuple(replace(member, tls=None) for member in spec.members)
    return replace(spec, tls=state, members=members)
