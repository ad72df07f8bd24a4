"""A finding and its remedies. Every interface only selects and displays them."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum, auto

from clusters.core.text import NOTHING, Text


class Severity(StrEnum):
    """How urgent a finding is, in ascending order."""

    INFO = "info"
    WARNING = "warning"
    CRITICAL = "critical"

    @property
    def rank(self) -> int:
        return list(Severity).index(self)


class RemedyKind(StrEnum):
    """A change to a client, other work outside the panel, or a command of the panel."""

    CLIENT = auto()
    MANUAL = auto()
    ANALYZE_CLUSTER = auto()
    CLEAR_ALARMS = auto()
    DEFRAGMENT_CLUSTER = auto()
    FIX_SPACE = auto()
    FREE_SPACE = auto()
    LIST_LEASES = auto()
    SET_OPTIONS = auto()
    SPREAD_CLUSTER = auto()


@dataclass(frozen=True, kw_only=True, slots=True)
class Remedy:
    """One way to resolve a finding. `options` are the etcd options that it sets."""

    text: Text
    kind: RemedyKind = RemedyKind.MANUAL
    commands: tuple[str, ...] = ()
    options: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, kw_only=True, slots=True)
class Finding:
    """One problem: a sentence, its evidence, and its remedies, the best first.

    With a `label`, it is shown beside the cluster's state and fails `--check`; without
    one, only the check-up lists it. Only the `cause` may name keys. `subject` is the
    part of the evidence whose change ends a dismissal, and `sources` are URLs.
    """

    code: str
    text: Text
    remedies: tuple[Remedy, ...]
    severity: Severity = Severity.WARNING
    label: Text = NOTHING
    cause: Text = NOTHING
    evidence: tuple[Text, ...] = ()
    subject: tuple[object, ...] = ()
    sources: tuple[str, ...] = ()
