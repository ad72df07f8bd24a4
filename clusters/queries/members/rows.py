"""Member table rows: each definition with its last observed state."""

from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from typing import Self

from clusters.core.etcd.ids import as_hex_or_empty
from clusters.core.external.members import ExternalMember
from clusters.core.health.diagnosis.causes import CauseFix
from clusters.core.health.facts import MemberHealthFacts
from clusters.core.health.issue import IssueCode
from clusters.core.health.lost_data import (
    DataLossRemedy,
    choose_data_loss_remedy,
    data_loss_advice,
    is_lost,
)
from clusters.core.health.status import FROZEN, MemberStatus
from clusters.core.members import split
from clusters.core.members.outdated import OutdatedDefinition
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import Text, say
from clusters.models import Cluster, Member, Observation
from clusters.queries.texts import translate, translate_evidence

# The exit code that shells and Docker report after SIGKILL.
_SIGKILL_EXIT_CODE = 137
HUNG, DAMAGED, STOPPED_BY_USER = "hung", "damaged", "stopped_on_request"
REMOVED = "removed"
# The cause of a member that only the outdated definition still has.
_UNLISTED = IssueCode.DEFINITION_OUTDATED.value
_LABELS_BY_CAUSE = {
    FROZEN: HUNG,
    "data_damaged": DAMAGED,
    "stopped": STOPPED_BY_USER,
    _UNLISTED: REMOVED,
}


class Condition(StrEnum):
    """Display states that refine the status, whose codes must stay stable."""

    STOPPED = "stopped"
    KILLED = "killed"
    NOT_SERVING = "not_serving"
    JOINING = "joining"
    # The panel has no endpoint for this member of an external cluster.
    NOT_REACHABLE = "not_reachable"


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberRow:
    """One member. Sizes are in bytes; `id` is hexadecimal, as etcdctl prints it.

    `condition` is a Condition if one applies, otherwise the status. Until the member
    reports its ID, `id` is predicted and `id_is_predicted` is true. For a member that
    is down, `why`, `advice` and `evidence` come from its log; `cause` and `remedy` are
    diagnosis codes. `address` is that of its machine, if it is published there.
    """

    name: str
    id: str
    id_is_predicted: bool
    status: str
    condition: str
    why: str
    advice: str
    cause: str
    remedy: str
    evidence: tuple[str, ...]
    role: str
    is_leader: bool
    host: str
    endpoint: str
    peer_urls: tuple[str, ...]
    client_urls: tuple[str, ...]
    version: str
    db_size: int | None
    db_size_in_use: int | None
    raft_index: int | None
    started_at: str
    since: datetime | None
    seen_at: datetime | None
    zone: str = ""
    address: str = ""

    @property
    def key(self) -> str:
        """Return a key for HTML; only a member on a host has a name that is safe."""
        return self.name if self.host else self.id

    @property
    def label(self) -> str:
        """Return the state to display, which refines the stable `condition`."""
        return _LABELS_BY_CAUSE.get(self.cause, self.condition)

    @property
    def is_lost(self) -> bool:
        return is_lost(self.status, self.cause)

    def advised(self, advice: str) -> Self:
        return replace(self, advice=advice, remedy=CauseFix.NONE)


def member_rows(cluster: Cluster, spec: ClusterSpec) -> tuple[MemberRow, ...]:
    """Return the rows of a cluster from `find_cluster`."""
    is_stale = hasattr(cluster, "observation") and not vars(cluster)["is_fresh"]
    if not spec.is_managed:
        pairs = zip(cluster.external.members, spec.members, strict=True)
        rows = (_external_row(cluster, *pair) for pair in pairs)
        return tuple(map(_as_unknown, rows) if is_stale else rows)
    members = [row for row in cluster.members.all() if spec.has_member(row.name)]
    if is_stale:
        return tuple(_as_unknown(_row(member, spec)) for member in members)
    voters = [m for m in members if m.counts_toward_size and m.role != Role.PROXY]
    advice = choose_data_loss_remedy(
        voters=len(voters),
        serving=sum(bool(_facts(member).get("serves")) for member in voters),
        lost=sum(map(_is_lost, voters)),
    )
    facts = cluster.observation.cluster_facts if hasattr(cluster, "observation") else {}
    outdated = OutdatedDefinition.from_facts(facts, cluster.generation)
    remaining = {m.name for m in (outdated.spec if outdated else spec).members}

    def describe(member: Member) -> MemberRow:
        row = _row(member, spec)
        if _has_unknown_id(cluster, spec, member) and row.id_is_predicted:
            row = replace(row, id="")
        if facts.get("code") == split.CODE:
            return _in_split(row, member)
        if row.name not in remaining:
            return _as_unlisted(row)
        return _with_remedy(row, advice) if _is_lost(member) else row

    return tuple(map(describe, members))


def _has_unknown_id(cluster: Cluster, spec: ClusterSpec, member: Member) -> bool:
    """Return whether a member that the panel has no record of was adopted while down.

    etcd derives the ID of a member that joins from the time, so it cannot be predicted.
    """
    volume, adopted = spec.volume(spec.member(member.name)), cluster.adopted
    is_pending = volume in adopted.get("unidentified", ()) and not member.etcd_id
    return is_pending and volume in adopted.get("objects", ())


def _as_unlisted(row: MemberRow) -> MemberRow:
    why = translate(say("{name} is no longer a member.", name=row.name))
    # A newer member may have been given its port.
    cause = _UNLISTED if row.cause in {"", IssueCode.FOREIGN_PROCESS} else row.cause
    return replace(row.advised(""), why=why, cause=cause)


def _in_split(row: MemberRow, member: Member) -> MemberRow:
    """Replace what a member's own log suggests: only a recovery ends a split."""
    if _facts(member).get("runs_outside"):
        why = say("An etcd that the panel did not start serves as this member.")
        advice = say("Stop that etcd on its machine, then recover the cluster.")
        return replace(row.advised(translate(advice)), why=translate(why), evidence=())
    if row.cause == "port_in_use":  # no restart has shown whether it still is
        row = replace(row, why=translate(say("Its port was in use at its last start.")))
    elif not _is_lost(member):
        return row
    return row.advised(translate(say("{action}.", action=say("Recover the cluster"))))


def _as_unknown(row: MemberRow) -> MemberRow:
    """Drop the status of a stale check, which may have changed since."""
    return replace(
        row,
        status=MemberStatus.UNKNOWN.value,
        condition=MemberStatus.UNKNOWN.value,
        is_leader=False,
        why="",
        advice="",
        cause="",
        remedy="",
        evidence=(),
        since=None,
    )


def _facts(member: Member) -> MemberHealthFacts:
    observation: Observation | None = getattr(member, "observation", None)
    return observation.member_facts if observation else {}


def _is_lost(member: Member) -> bool:
    observation: Observation | None = getattr(member, "observation", None)
    if observation is None or observation.member_facts.get("serves"):
        return False
    return is_lost(observation.status, observation.member_facts.get("cause", ""))


def _with_remedy(row: MemberRow, advice: DataLossRemedy) -> MemberRow:
    """Set a lost member's advice, which depends on the other members' state."""
    remedy = CauseFix.REPLACE if advice == DataLossRemedy.REPLACE else CauseFix.NONE
    return replace(
        row, advice=translate(data_loss_advice(advice, row.name)), remedy=remedy
    )


def _row(member: Member, spec: ClusterSpec) -> MemberRow:
    observation: Observation | None = getattr(member, "observation", None)
    facts: MemberHealthFacts = observation.member_facts if observation else {}
    planned = spec.member(member.name)
    reported_id = facts.get("id") or facts.get("last_id", "")
    return MemberRow(
        name=member.name,
        id=reported_id or as_hex_or_empty(spec.member_id(planned)),
        id_is_predicted=not reported_id,
        status=observation.status if observation else MemberStatus.UNKNOWN.value,
        condition=_condition(member, observation),
        why=translate(Text.from_json(facts.get("why"))),
        advice=translate(Text.from_json(facts.get("advice"))),
        cause=facts.get("cause", ""),
        remedy=facts.get("remedy", ""),
        evidence=translate_evidence(facts.get("evidence", [])),
        role=facts.get("role", member.role),
        is_leader=facts.get("is_leader", False),
        host=member.host.name,
        zone=member.host.zone,
        address=planned.published_address,
        endpoint=spec.endpoint(planned),
        peer_urls=tuple(facts.get("peer_urls") or [spec.peer_url(planned)]),
        client_urls=tuple(facts.get("client_urls") or [spec.client_url(planned)]),
        version=facts.get("version", ""),
        db_size=facts.get("db_size"),
        db_size_in_use=facts.get("db_size_in_use"),
        raft_index=facts.get("raft_index"),
        started_at=facts.get("started_at", ""),
        since=observation.since if observation else None,
        seen_at=observation.seen_at if observation else None,
    )


def _external_row(
    cluster: Cluster, listed: ExternalMember, member: MemberSpec
) -> MemberRow:
    """Return the row of a member whose facts are part of its cluster's observation."""
    observation: Observation | None = getattr(cluster, "observation", None)
    stored = observation.cluster_facts.get("members", {}) if observation else {}
    facts = stored.get(listed.id, {})
    return MemberRow(
        name=member.name,
        id=listed.id,
        id_is_predicted=False,
        status=facts.get("status", MemberStatus.UNKNOWN.value),
        condition=_external_condition(facts),
        why=translate(Text.from_json(facts.get("why"))),
        advice=translate(Text.from_json(facts.get("advice"))),
        cause=facts.get("cause", ""),
        remedy="",
        evidence=(),
        role=member.role.value,
        is_leader=facts.get("is_leader", False),
        host="",
        endpoint=listed.endpoint.partition("://")[2],
        peer_urls=listed.peer_urls,
        client_urls=listed.client_urls,
        version=facts.get("version", ""),
        db_size=facts.get("db_size"),
        db_size_in_use=facts.get("db_size_in_use"),
        raft_index=facts.get("raft_index"),
        started_at="",
        since=datetime.fromisoformat(facts["since"]) if facts else None,
        seen_at=observation.seen_at if observation and facts else None,
    )


def _external_condition(facts: MemberHealthFacts) -> str:
    status: str = facts.get("status", MemberStatus.UNKNOWN.value)
    if facts.get("cause") == Condition.NOT_REACHABLE:
        return Condition.NOT_REACHABLE.value
    is_failing = status == MemberStatus.STARTED and facts.get("why")
    return Condition.NOT_SERVING.value if is_failing else status


def _condition(member: Member, observation: Observation | None) -> str:
    """Return the display state; a member that ran before is never `unstarted`."""
    if not member.counts_toward_size:
        return Condition.JOINING.value
    if observation is None:
        return MemberStatus.UNKNOWN.value
    status, facts = observation.status, observation.member_facts
    if status == MemberStatus.STARTED and facts.get("serves") is False:
        return Condition.NOT_SERVING.value
    if status != MemberStatus.UNSTARTED or not facts.get("started_at"):
        return status
    was_killed = facts.get("exit_code") == _SIGKILL_EXIT_CODE and not member.stopped_at
    return (Condition.KILLED if was_killed else Condition.STOPPED).value
