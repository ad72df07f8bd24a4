"""The input of the check-up's rules. Times are Unix timestamps, sizes are bytes."""

from collections.abc import Callable
from dataclasses import dataclass, field

from clusters.core.advice.space_facts import SpaceFacts
from clusters.core.checkup.evidence import Evidence
from clusters.core.hosts.failure_domains import DomainLoss
from clusters.core.text import NOTHING, Text


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberFacts:
    """A member as last checked; its values are empty if it did not answer."""

    name: str
    version: str = ""
    db_size: int = 0
    db_size_in_use: int = 0
    endpoint: str = ""
    is_leader: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class BackupFacts:
    """The off-site destinations, and when the newest snapshots there were taken.

    `failure` is the cause and the advice if the last attempt to take one failed.
    `unusable` has the cause for each destination that fails. `approved_for_archives`
    and `newest_archive` are about archives of the panel itself.
    """

    destinations: int = 0
    snapshots: int = 0
    interval_hours: int = 0
    newest_copied: float | None = None
    newest_verified: float | None = None
    unusable: tuple[Text, ...] = ()
    failure: tuple[Text, Text] | None = None
    approved_for_archives: bool = False
    newest_archive: float | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class PlacementFacts:
    """A host with several voters that the quorum depends on, if any."""

    crowded: DomainLoss | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterFacts:
    """Everything that the rules know about one cluster.

    `endpoints` are those that the panel dials for an external cluster. `client_urls`
    and `peer_urls` are the URLs that its members advertise, or those to which a managed
    cluster is bound.
    `issued_certificates` describes those that the panel issued to clients and
    that expire soon. `is_changing` means that an operation is changing the members.
    `placement` is None if the members cannot be spread, or no spread could help.
    """

    name: str
    now: float
    format_date: Callable[[float], str]
    created_at: float
    size: int
    version: str
    space: SpaceFacts
    is_managed: bool = True
    is_store: bool = False
    is_behind_proxy: bool = False
    is_changing: bool = False
    members: tuple[MemberFacts, ...] = ()
    endpoints: tuple[str, ...] = ()
    client_urls: tuple[str, ...] = ()
    peer_urls: tuple[str, ...] = ()
    issued_certificates: Text = NOTHING
    placement: PlacementFacts | None = None
    backups: BackupFacts = field(default_factory=BackupFacts)
    evidence: Evidence = field(default_factory=Evidence)
