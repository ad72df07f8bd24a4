"""The results of the check-up's rules."""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum

from clusters.core.cluster_finding import Finding
from clusters.core.text import Text, say

NO_ANSWER = say("No member reported this at the last check.").or_standalone(
    say("No member reported this.")
)
BEHIND_PROXY = say("A gRPC proxy hides the members. Give an endpoint for each.")
CHANGING = say("An operation is changing the cluster.")


class ItemCode(StrEnum):
    """The stable code of a rule, and of the item that it yields."""

    RELEASE_DATA_LOSS = "release_data_loss"
    RELEASE_UNSUPPORTED = "release_unsupported"
    MIXED_VERSIONS = "mixed_versions"
    MARKED_REMOVED = "members_marked_removed"
    EVEN_SIZE = "even_size"
    SHARED_HOST = "shared_host"
    NO_COMPACTION = "no_compaction"
    FRAGMENTATION = "fragmentation"
    QUOTA = "quota"
    HOST_DISK = "host_disk_low"
    MANY_LEASES = "many_leases"
    MANY_WATCHERS = "many_watchers"
    SLOW_WATCHERS = "slow_watchers"
    SERVER_CERTIFICATE = "server_certificate_expiring"
    CLIENT_CERTIFICATE = "client_certificate_expiring"
    CA = "ca_expiring"
    PEER_CERTIFICATE = "peer_certificate_expiring"
    NO_TLS = "no_tls"
    NO_AUTHENTICATION = "no_authentication"
    BACKUP_PROBLEM = "backup_problem"
    NO_OFFSITE_BACKUP = "no_offsite_backup"
    RECOVERY_DRILL = "recovery_drill"
    V2_KEYS = "v2_keys"
    NO_PANEL_ARCHIVE = "no_panel_archive"


@dataclass(frozen=True, slots=True)
class Unchecked:
    """A rule lacks the evidence to decide, for the whole cluster or a part of it."""

    reason: Text


def partly_reported(count: int, size: int) -> Unchecked:
    return Unchecked(
        say("Only {count} of {size} members reported this.", count=count, size=size)
    )


@dataclass(frozen=True, slots=True)
class Passed:
    """What a rule that has passed reports about it."""

    evidence: tuple[Text, ...]


# A rule that yields nothing has passed, too.
Results = Iterator[Finding | Unchecked | Passed]
