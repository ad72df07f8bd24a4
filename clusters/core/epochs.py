"""Epochs: which of several copies of one installation may make changes.

A panel gets an epoch when it takes over, and records it on its hosts and destinations.
One that was never restored has epoch 0 and records nothing.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

from clusters.core.names import LABEL
from clusters.core.text import NOTHING, Text, say

AWAITING_CODE, SUPERSEDED_CODE = "awaiting_takeover", "panel_superseded"
EARLIER_EPOCH_CODE = "earlier_epoch"
CODES = (AWAITING_CODE, SUPERSEDED_CODE, EARLIER_EPOCH_CODE)

_EPOCH_LABEL = f"{LABEL}.epoch"
_NUMBER = re.compile(r"[0-9]{1,18}")  # fits a 64-bit column

# Audited actions, or all those of a subject, that only read or concern only the panel.
_ALWAYS_ALLOWED = frozenset(
    {
        *("user", "api_token", "second_factor", "panel", "logs", "checkup"),
        *("alert_rule", "silence", "channel", "heartbeat"),
        *("key.read", "key.history", "key.diff", "key.watch", "cluster.export_keys"),
        "cluster.export_ca_keys",
        *("key.preview", "key.search", "key.export", "migration.preview_copy"),
        *("snapshot.compare", "snapshot.read_value", "snapshot.download"),
        *("snapshot.fetch", "snapshot.adopt_folder"),
        *("operation.dismiss", "operation.dismiss_all"),
    }
)


class PanelStatus(StrEnum):
    """Whether a panel makes changes, or why it does not."""

    ACTIVE = "active"
    AWAITING_TAKEOVER = "awaiting_takeover"
    SUPERSEDED = "superseded"


@dataclass(frozen=True, kw_only=True, slots=True)
class PanelState:
    """A panel's own epoch, and the highest that it has found on hosts and destinations.

    `installation` is empty until the panel has an identity.
    """

    installation: str = ""
    epoch: int = 0
    seen_epoch: int = 0
    awaits_takeover: bool = False

    @property
    def has_seen_higher(self) -> bool:
        return self.seen_epoch > self.epoch

    @property
    def may_make_changes(self) -> bool:
        return not (self.awaits_takeover or self.has_seen_higher)

    @property
    def status(self) -> PanelStatus:
        if self.awaits_takeover:
            return PanelStatus.AWAITING_TAKEOVER
        return PanelStatus.SUPERSEDED if self.has_seen_higher else PanelStatus.ACTIVE

    @property
    def code(self) -> str:
        """Return the code of a refused change."""
        return AWAITING_CODE if self.awaits_takeover else SUPERSEDED_CODE

    @property
    def cause(self) -> Text:
        """Return why the panel makes no changes, if it makes none."""
        if self.has_seen_higher:
            return say(
                "Another copy of this panel has taken over, so this one makes no "
                "changes to hosts, clusters or destinations."
            )
        if self.awaits_takeover:
            return say(
                "This panel was restored from a backup. It makes no changes to hosts, "
                "clusters or destinations until an admin takes over."
            )
        return NOTHING

    @property
    def advice(self) -> Text:
        if self.has_seen_higher:
            return say(
                "Use the other panel, and stop this one. If the other one is lost, "
                "restore its newest backup, or run as an admin: etcdpanel panel "
                "take-over"
            )
        if self.awaits_takeover:
            return say(
                "Stop the previous panel if it still runs. Then run as an admin: "
                "etcdpanel panel take-over"
            )
        return NOTHING


def needs_active_panel(action: str) -> bool:
    """Return whether an audited action is refused while the panel makes no changes."""
    return _ALWAYS_ALLOWED.isdisjoint((action, action.partition(".")[0]))


def parse_epoch(value: object) -> int:
    """Return a recorded epoch; 0 if the record is missing or damaged."""
    return int(str(value)) if _NUMBER.fullmatch(str(value)) else 0


def record_name(installation: str) -> str:
    """Return the name of an installation's record on a host or at a destination."""
    return f"etcdpanel-epoch-{installation}"


def record_labels(installation: str, epoch: int) -> dict[str, str]:
    """Return the labels of the empty volume that holds the epoch on a host."""
    return {f"{LABEL}.installation": installation, _EPOCH_LABEL: str(epoch)}


def epoch_in(labels: Mapping[str, str]) -> int:
    return parse_epoch(labels.get(_EPOCH_LABEL))
