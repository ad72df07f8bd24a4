"""What is known about an external cluster that needs a repair."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Self

from clusters.core.etcd.ids import as_hex
from clusters.core.external.members import ExternalMember
from clusters.core.external.survey import Survey


@dataclass(frozen=True, kw_only=True, slots=True)
class RepairSource:
    """A cluster's members; none if listing them needs a login, which needs a quorum.

    `answering` has the revision of each member that answers, or 0, by hexadecimal ID.
    `endpoints` that answer come first. `cluster` and the backup are those of a panel.
    """

    members: Sequence[ExternalMember]
    answering: Mapping[str, int] = field(default_factory=dict)
    endpoints: Sequence[str] = ()
    version: str = ""
    highest_revision: int = 0
    application: str = ""
    cluster: str = ""
    backup_id: str = ""
    backup_revision: int = 0
    # The flags of `etcdpanel diagnose` and `etcdpanel repair` that reach the cluster
    connection: str = ""
    # The IDs of members that an alarm names
    damaged: Sequence[str] = ()
    # The members' data differ, and only the user can tell which copy is right
    has_different_data: bool = False
    # It has a NOSPACE alarm
    is_full: bool = False
    # The IDs of members that last ran with another history of the data
    given_up: Sequence[str] = ()
    # The IDs of members that do not serve, and by name those that have left the list
    down: Sequence[str] = ()
    left_out: Mapping[str, ExternalMember] = field(default_factory=dict)

    @property
    def is_plain_outage(self) -> bool:
        """Whether nothing suggests that the serving members' machines are at fault.

        Members leave the list by force-new-cluster, and a cluster that has restarted
        empty lacks the client URLs of a member that has not run with it.
        """
        has_other_data = self.has_different_data or self.damaged or self.given_up
        is_whole = all(m.client_urls and not m.is_learner for m in self.members)
        is_empty = self.highest_revision == 1
        return is_whole and not (self.left_out or has_other_data or is_empty)

    @classmethod
    def from_survey(cls, survey: Survey, application: str = "") -> Self:
        revisions = {key: report.revision for key, report in survey.reports.items()}
        versions = (report.version for report in survey.reports.values())
        own = (
            a for a in survey.answers if a.report.cluster_id in {0, survey.cluster_id}
        )
        answers = sorted(own, key=lambda answer: not answer.report.reachable)
        return cls(
            members=survey.members,
            answering=revisions,
            endpoints=[answer.url for answer in answers],
            version=next(filter(None, versions), ""),
            highest_revision=max(revisions.values(), default=0),
            application=application,
            is_full=any("NOSPACE" in one.alarms for one in survey.reports.values()),
            damaged=sorted(
                {as_hex(n) for one in survey.reports.values() for n in one.corrupt if n}
            ),
        )
