"""Database models: desired state, operations in progress, and observed state.

Each module here defines models. The packages hold code that uses them, by subject.
`Check`, `LoginTrial`, `Place` and `PlaceCopy` are the released names of
`PreflightCheck`, `WorkerRequest`, `Destination` and `SnapshotCopy`.
"""

from clusters.models.alert import Alert, AlertEvaluation, AlertRuleOverride, Silence
from clusters.models.analysis import Analysis
from clusters.models.api_token import ApiToken, TokenOrigin
from clusters.models.audit import AuditEntry
from clusters.models.auth import AuthEvent, AuthObservation
from clusters.models.certificate import (
    CertificateAuthority,
    ClientCertificate,
    MemberCertificate,
)
from clusters.models.change_log import ChangeRecorder, ChangeSegment
from clusters.models.check import Check, PreflightCheck
from clusters.models.checkup import CheckupDismissal, CheckupEvidence
from clusters.models.cluster import Cluster, Member, PortLease
from clusters.models.destination import Destination, Place, PlaceCopy, SnapshotCopy
from clusters.models.discovery_token import DiscoveryToken
from clusters.models.drill import DrillResult, DrillState
from clusters.models.dropped_authority import DroppedAuthority
from clusters.models.event import Event
from clusters.models.external import ExternalCluster
from clusters.models.handed_over import HandedOverCluster
from clusters.models.host import Host
from clusters.models.installation import Installation
from clusters.models.kept_key import KeptKey
from clusters.models.key_copy import KeyCopy
from clusters.models.maintenance import AutoDefragmentation, MaintenanceWindow
from clusters.models.maintenance_change import MaintenanceChange
from clusters.models.member_log import MemberLog
from clusters.models.metrics import MetricChunk, MetricScrape
from clusters.models.migration import ClusterMigration
from clusters.models.notification import Channel, ChannelAlert, Delivery, Heartbeat
from clusters.models.observation import Observation
from clusters.models.operation import Operation
from clusters.models.outage import Outage
from clusters.models.password_link import PasswordLink
from clusters.models.revision_time import RevisionTime
from clusters.models.roles import Restriction
from clusters.models.rollout import Rollout, RolloutTurn
from clusters.models.snapshot import Snapshot
from clusters.models.snapshot_schedule import SnapshotSchedule
from clusters.models.space_sample import SpaceSample
from clusters.models.step import StepRecord
from clusters.models.store import Store
from clusters.models.superseded import SupersededMember
from clusters.models.tls_delivery import TlsDelivery
from clusters.models.transition import StateTransition
from clusters.models.worker_request import LoginTrial, WorkerRequest

__all__ = [
    "Alert",
    "AlertEvaluation",
    "AlertRuleOverride",
    "Analysis",
    "ApiToken",
    "AuditEntry",
    "AuthEvent",
    "AuthObservation",
    "AutoDefragmentation",
    "CertificateAuthority",
    "ChangeRecorder",
    "ChangeSegment",
    "Channel",
    "ChannelAlert",
    "Check",
    "CheckupDismissal",
    "CheckupEvidence",
    "ClientCertificate",
    "Cluster",
    "ClusterMigration",
    "Delivery",
    "Destination",
    "DiscoveryToken",
    "DrillResult",
    "DrillState",
    "DroppedAuthority",
    "Event",
    "ExternalCluster",
    "HandedOverCluster",
    "Heartbeat",
    "Host",
    "Installation",
    "KeptKey",
    "KeyCopy",
    "LoginTrial",
    "MaintenanceChange",
    "MaintenanceWindow",
    "Member",
    "MemberCertificate",
    "MemberLog",
    "MetricChunk",
    "MetricScrape",
    "Observation",
    "Operation",
    "Outage",
    "PasswordLink",
    "Place",
    "PlaceCopy",
    "PortLease",
    "PreflightCheck",
    "Restriction",
    "RevisionTime",
    "Rollout",
    "RolloutTurn",
    "Silence",
    "Snapshot",
    "SnapshotCopy",
    "SnapshotSchedule",
    "SpaceSample",
    "StateTransition",
    "StepRecord",
    "Store",
    "SupersededMember",
    "TlsDelivery",
    "TokenOrigin",
    "WorkerRequest",
]
