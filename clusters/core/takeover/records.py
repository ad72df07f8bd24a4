"""The record on a host that a panel has taken a cluster over, or handed it over.

Docker cannot change labels, so a cluster keeps those of the panel that created it. An
empty volume says who manages it now, like the record of a restored panel's epoch.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Self

from clusters.core.epochs import parse_epoch
from clusters.core.names import LABEL
from clusters.core.observed import ObservedObject
from clusters.core.text import Text, say

CODE = "taken_over"
# The manager of a cluster that was handed over.
NOBODY = "nobody"

_CLUSTER_LABEL, _MANAGER_LABEL = f"{LABEL}.taken-over", f"{LABEL}.manager"
_EPOCH_LABEL = f"{LABEL}.takeover-epoch"
_CREATORS_LABEL = f"{LABEL}.takeover-creators"
_PORTS_LABEL = f"{LABEL}.takeover-ports"
_PORT = re.compile(r"\b[0-9]{1,5}\b")
_UUID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
# Audited actions that change a cluster, by name or by subject, and the exceptions.
_CHANGES = frozenset(
    {
        *("cluster", "member", "etcd_auth", "certificate"),
        *("key.put", "key.delete", "key.delete_prefix", "snapshot.change_schedule"),
    }
)
_NO_CHANGES = frozenset(
    {
        *("cluster.create", "cluster.import", "cluster.connect", "cluster.take_over"),
        *("cluster.restore_as_new", "cluster.export_keys", "cluster.disconnect"),
        *("cluster.clone", "cluster.export_ca_keys", "cluster.unprotect"),
    }
)


@dataclass(frozen=True, kw_only=True, slots=True, order=True)
class TakeoverRecord:
    """Since `epoch`, the panel `manager` has the cluster that `installation` created.

    Of several records, the one with the highest epoch counts. `creators` are the IDs of
    the operations that created its members, which tell it from others of its name. A
    hand-over also records the members' `ports` on the host.
    """

    epoch: int
    manager: str
    installation: str
    cluster: str
    creators: tuple[str, ...] = ()
    ports: tuple[int, ...] = ()

    @property
    def name(self) -> str:
        return f"etcdpanel-takeover-{self.cluster}-{self.epoch}"

    @property
    def labels(self) -> dict[str, str]:
        """Return the volume's labels. They name no owning cluster: it holds no data."""
        return {
            f"{LABEL}.installation": self.installation,
            _CLUSTER_LABEL: self.cluster,
            _MANAGER_LABEL: self.manager,
            _EPOCH_LABEL: str(self.epoch),
            _CREATORS_LABEL: ",".join(self.creators),
            **({_PORTS_LABEL: ",".join(map(str, self.ports))} if self.ports else {}),
        }

    @classmethod
    def from_volume(cls, volume: ObservedObject) -> Self | None:
        if _CLUSTER_LABEL not in volume.labels:
            return None
        return cls(
            epoch=parse_epoch(volume.labels.get(_EPOCH_LABEL)),
            manager=volume.labels.get(_MANAGER_LABEL, "")[:36],
            installation=volume.installation,
            cluster=volume.labels[_CLUSTER_LABEL],
            creators=tuple(_UUID.findall(volume.labels.get(_CREATORS_LABEL, ""))),
            ports=tuple(map(int, _PORT.findall(volume.labels.get(_PORTS_LABEL, "")))),
        )


def newest_records(
    volumes: Iterable[ObservedObject],
) -> dict[tuple[str, str], TakeoverRecord]:
    """Return the records that count, by the creating panel and the cluster's name."""
    records = sorted(filter(None, map(TakeoverRecord.from_volume, volumes)))
    return {(record.installation, record.cluster): record for record in records}


def epoch_at(unix_time: float) -> int:
    """Return an epoch that follows the clock.

    The record of an earlier cluster then does not apply to a new one of its name.
    """
    return int(unix_time * 1_000_000)


def cause_for(manager: str) -> Text:
    if manager == NOBODY:
        return say(
            "Its hosts show that this cluster was handed over, so the panel neither "
            "checks nor changes it."
        )
    return say(
        "Another panel has taken this cluster over, so this one neither checks nor "
        "changes it."
    )


def advice_for(cluster: str, manager: str) -> Text:
    """Return the next step in the panel that has lost the cluster."""
    if manager == NOBODY:
        return say(
            "Disconnect it here too, which leaves it as it is (etcdpanel cluster "
            "disconnect {name}). An admin can then take it back.",
            name=cluster,
        )
    return say(
        "Use the panel whose Hosts page shows the ID {panel}. If that panel is lost, "
        "disconnect the cluster here and take it over again. To disconnect it, which "
        "leaves it running, run: etcdpanel cluster disconnect {name}",
        panel=manager,
        name=cluster,
    )


def changes_cluster(action: str) -> bool:
    """Return whether an audited action changes an existing cluster."""
    names = (action, action.partition(".")[0])
    return action not in _NO_CHANGES and not _CHANGES.isdisjoint(names)
