"""The input of the check-up's rules. Times are Unix timestamps, sizes are bytes."""

from dataclasses import dataclass, field

from clusters.core.advice.backups import BackupFacts
from clusters.core.advice.evidence import Evidence
from clusters.core.advice.host_disks import DiskFacts
from clusters.core.advice.load import LoadFacts
from clusters.core.advice.panel_archive import ArchiveFacts
from clusters.core.advice.space_facts import MemberSize, SpaceFacts
from clusters.core.cluster_finding import Finding, Remedy, RemedyKind, panel_remedy
from clusters.core.text import NOTHING, Text


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberFacts(MemberSize):
    """A member as last checked; its values are empty if it did not answer."""

    version: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class PlacementFacts:
    """The finding of `judge_placement`, or None if the members are spread."""

    finding: Finding | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterFacts:
    """Everything that the rules know about one cluster.

    `endpoints` are those that the panel dials for an external cluster. `client_urls`
    and `peer_urls` are the URLs that its members advertise, or those to which a managed
    cluster is bound. `old_engines` says where other machines may reach loopback URLs.
    `is_changing` means that an operation is changing the members.
    `is_stale` means that the last health check is too old to be trusted.
    `marked_removed` are the members that the newest snapshot also lists as removed.
    `placement` is None if the members cannot be spread, or no spread could help.
    """

    name: str
    now: float
    backups: BackupFacts
    size: int
    version: str
    space: SpaceFacts
    is_managed: bool = True
    is_store: bool = False
    is_behind_proxy: bool = False
    is_changing: bool = False
    is_stale: bool = False
    members: tuple[MemberFacts, ...] = ()
    marked_removed: tuple[str, ...] = ()
    endpoints: tuple[str, ...] = ()
    client_urls: tuple[str, ...] = ()
    peer_urls: tuple[str, ...] = ()
    old_engines: Text = NOTHING
    certificates: tuple[Finding, ...] = ()
    load: LoadFacts = field(default_factory=LoadFacts)
    placement: PlacementFacts | None = None
    disks: tuple[DiskFacts, ...] = ()
    archives: ArchiveFacts = field(default_factory=ArchiveFacts)
    evidence: Evidence = field(default_factory=Evidence)

    def remedies(
        self, external: Remedy, text: Text, kind: RemedyKind, *arguments: str
    ) -> tuple[Remedy]:
        """Return the panel's command if the cluster is managed, else `external`."""
        own = panel_remedy(self.name, text, kind, *arguments)
        return (own if self.is_managed else external,)
