"""What one run has read from a cluster, and the facts that follow for the rules."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from functools import cached_property

from clusters.core.advice.backups import BackupFacts
from clusters.core.advice.certificates import CertificateFacts, judge_certificates
from clusters.core.advice.endpoints import Gateway, SlowAnswers
from clusters.core.advice.evidence import Evidence, History
from clusters.core.advice.load import LoadFacts
from clusters.core.advice.members import HealthFacts
from clusters.core.advice.performance import PerformanceFacts
from clusters.core.advice.space_facts import SpaceFacts
from clusters.core.backups.manifest import DataComparison, find_minority
from clusters.core.checkup.facts import ClusterFacts, MemberFacts
from clusters.core.diagnose.report import NotChecked
from clusters.core.etcd.defragmentation import describe_risk
from clusters.core.external.member_health import (
    CheckedMember,
    check_members,
    judge_connections,
)
from clusters.core.external.members import member_specs
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.summary import ExternalCheckResult
from clusters.core.external.survey import EndpointAnswer, Survey
from clusters.core.health.alarms import find_alarm_issues
from clusters.core.health.partitions import ActivePeers
from clusters.core.health.space import NEARLY_FULL, SpaceUsage, get_space_usage
from clusters.core.health.space_commands import space_commands
from clusters.core.migration.options import read_options
from clusters.core.observed import MemberReport
from clusters.core.spec import ClusterSpec, unnamed_external_spec
from clusters.core.text import NOTHING, Text, say


@dataclass(frozen=True, kw_only=True, slots=True)
class Comparison:
    """By name, how each voter's hash at `revision` compares with the most common."""

    revision: int = 0
    members: Mapping[str, str] = field(default_factory=dict)
    failure: Text = NOTHING

    def names(self, result: DataComparison) -> tuple[str, ...]:
        return tuple(name for name, one in self.members.items() if one == result)

    @property
    def divergent(self) -> tuple[str, ...]:
        """The members that differ, if the most common hash is the majority's."""
        others = self.names(DataComparison.OTHER)
        return others if find_minority(self.members) == others else ()


@dataclass(frozen=True, kw_only=True)
class Observation:
    """The `settings` include the `advertised` endpoints, which the user did not give.

    `peers` has, by member ID, the connections that the member's metrics list. The
    IDs in `own_quotas` are of the members that reported their quota themselves.
    `earlier` and `later` are their reports, a second or more apart. The survey lacks
    the `blocked` answers, from client URLs of running members that cannot be reached.
    `leaderless` endpoints are silent, and their metrics report no leader.
    `key_counts` are those of the voters at one revision, by member ID.
    """

    settings: ConnectionSettings
    survey: Survey
    now: float
    advertised: tuple[str, ...] = ()
    evidence: Evidence = field(default_factory=Evidence)
    load: LoadFacts = field(default_factory=LoadFacts)
    peers: ActivePeers = field(default_factory=dict)
    own_quotas: frozenset[str] = frozenset()
    earlier: Mapping[str, MemberReport] = field(default_factory=dict)
    later: Mapping[str, MemberReport] = field(default_factory=dict)
    performance: PerformanceFacts = field(default_factory=PerformanceFacts)
    heard_by_leader: frozenset[int] | None = None
    blocked: tuple[EndpointAnswer, ...] = ()
    leaderless: frozenset[str] = frozenset()
    slow_answers: SlowAnswers = field(default_factory=SlowAnswers)
    gateways: Mapping[str, Gateway] = field(default_factory=dict)
    comparison: Comparison | None = None
    key_counts: Mapping[str, int] = field(default_factory=dict)
    not_checked: tuple[NotChecked, ...] = ()

    @cached_property
    def health(self) -> ExternalCheckResult:
        survey = self.survey
        connected = judge_connections(survey.members, self.peers)
        return ExternalCheckResult(
            known_id=survey.cluster_id,
            via="",
            answers=survey.answers,
            members=check_members(survey, survey.members, survey.reports, connected),
            reports=survey.reports,
        )

    @property
    def health_facts(self) -> HealthFacts:
        return HealthFacts(
            check=self.health,
            alarms=tuple(find_alarm_issues(self.spec, self.serving, "etcdctl")),
            peers=self.peers,
            advertised=self.advertised,
            leaderless=self.leaderless,
        )

    @property
    def serving(self) -> Mapping[str, MemberReport]:
        """The members that serve reads and have reported their status, by ID."""
        return {k: r for k, r in self.survey.reports.items() if r.serves and r.version}

    def describe_unused_password(self) -> Text:
        """A call is made with the password only after etcd has refused it without."""
        is_open = self.serving and not any(r.wants_login for r in self.serving.values())
        text = say(
            "etcd has answered without the password, which may be wrong. Either "
            "authentication is off, or the client certificate was enough."
        )
        return text if self.settings.user and is_open else NOTHING

    @property
    def spec(self) -> ClusterSpec:
        return unnamed_external_spec(
            len(self.health.voters), member_specs(self.survey.members)
        )


def build_facts(seen: Observation) -> ClusterFacts:
    """Return the input of the check-up's rules."""
    survey, now = seen.survey, seen.now
    quota = next((r.quota for r in seen.serving.values() if r.quota), None)
    certificates = CertificateFacts(name="", now=now, evidence=seen.evidence)
    return ClusterFacts(
        name="",
        now=now,
        backups=BackupFacts(name="", now=now, created_at=now),
        size=len(seen.health.voters),
        version=next((r.version for r in survey.reports.values() if r.version), ""),
        space=_build_space(seen),
        is_managed=False,
        is_behind_proxy=survey.is_proxied,
        members=tuple(map(_build_member, seen.health.members)),
        endpoints=tuple(m.endpoint for m in survey.members if m.endpoint)
        or seen.settings.endpoints,
        client_urls=tuple(url for m in survey.members for url in m.client_urls),
        peer_urls=tuple(url for m in survey.members for url in m.peer_urls),
        certificates=tuple(judge_certificates(certificates)),
        load=seen.load,
        evidence=replace(seen.evidence, quota=quota),
    )


def _build_member(member: CheckedMember) -> MemberFacts:
    facts = member.as_facts()
    return MemberFacts(
        name=member.name,
        version=facts.get("version") or "",
        db_size=facts.get("db_size") or 0,
        db_size_in_use=facts.get("db_size_in_use") or 0,
        endpoint=member.url if member.serves else "",
        is_leader=bool(facts.get("is_leader")),
    )


def _build_space(seen: Observation) -> SpaceFacts:
    reports, history = seen.serving.values(), seen.evidence.history
    usage = get_space_usage(seen.spec, seen.serving)
    usage = usage or SpaceUsage(size=0, in_use=0, quota=None)
    revision = max((report.revision for report in reports), default=0)
    facts = SpaceFacts(
        **asdict(usage),
        name="",
        now=seen.now,
        has_alarm=any("NOSPACE" in report.alarms for report in reports),
        is_corrupt=any("CORRUPT" in report.alarms for report in reports),
        options=read_options(seen.evidence.flags),
        voters=len(seen.health.voters) or 1,
        is_managed=False,
        may_maintain=False,
        has_member_down=bool(seen.health.failing)
        or any(member.is_disconnected for member in seen.health.voters),
        is_kubernetes=bool(seen.evidence.has_kubernetes),
        risk=describe_risk((r.version for r in reports), len(seen.survey.members)),
    )
    return with_space_commands(facts, history, revision)


def with_space_commands(
    facts: SpaceFacts, history: History | None, revision: int
) -> SpaceFacts:
    """Add the commands that free space, and whether there is nothing to free."""
    has_history = history is None or history.oldest < revision
    is_compacted = not has_history and facts.in_use >= NEARLY_FULL * facts.size
    return replace(
        facts,
        is_compacted=is_compacted,
        etcdctl=space_commands(facts, revision if has_history else 0, "etcdctl"),
    )
