"""The steps that keep a database below its quota, in an order that the panel allows."""

import shlex
from collections.abc import Iterator
from dataclasses import dataclass

from clusters.core.alerts.conditions import join_sentences
from clusters.core.analysis.forecast import Load
from clusters.core.analysis.results import Cure, CureKind, Row, Setting
from clusters.core.analysis.wording import describe_duration, name_row
from clusters.core.checkup.results import format_bytes
from clusters.core.etcd.auto_compaction import kept_seconds
from clusters.core.etcd.options import GIB, OPTIONS
from clusters.core.etcd.topology import quorum
from clusters.core.health.alarms import NEARLY_FULL
from clusters.core.health.space import DEFAULT_QUOTA
from clusters.core.health.write_blockers import is_full, larger_quota
from clusters.core.members.validation import BREAKS_QUORUM
from clusters.core.reconfiguration.options import QUOTA
from clusters.core.spec import ClusterSpec
from clusters.core.text import NOTHING, Text, say

_MAX_QUOTA = 8 * GIB  # as etcd recommends
_RETENTION = "auto_compaction_retention"
# The revision mode is never advised: it runs only every 5 minutes.
_RETENTIONS = ("1h", "30m", "15m", "10m", "5m", "2m", "1m")
_LAST_RESORTS = ("30s", "10s")
# For bursts, and for pages that are partly filled or not yet released.
_MARGIN = 1.5
# Assumed for a full cluster: this many writes a second, with at most this many bytes.
_ASSUMED_WRITES, _MAX_ASSUMED_RATE = 100, 4 * 1024**2
# The database may have filled during the last sample, which then missed writes.
_MAX_UNDERCOUNT = 4


@dataclass(frozen=True, kw_only=True, slots=True)
class Advisor:
    """Builds the cures for one cluster."""

    load: Load
    spec: ClusterSpec
    may_maintain: bool

    def limit_history(self, writer: Row) -> Iterator[Cure]:
        """Yield the steps after which old revisions no longer fill the database."""
        load, rate = self.load, self._rate_to_fit()
        # Without a snapshot, everything in use may be current keys.
        current = load.current_bytes
        bounds = (load.in_use, 0) if current is None else (current,)
        plans = (self._fit(rate, n) for n in bounds)
        changes = next((plan for plan in plans if plan is not None), None)
        if changes is None:
            text = say(
                "No setting can keep this cluster writable: the current keys and the "
                "shortest history do not fit in {quota} at this rate. Clients must "
                "store less, or write {subject} less often.",
                quota=format_bytes(self._quotas()[-1]),
                subject=name_row(writer),
            )
            yield Cure(kind=CureKind.CLIENT, message=text)
            changes = {}
        # The panel refuses options whose quota is below the size. A larger quota comes
        # first, since the old one might be full again before it applies.
        if QUOTA in changes:
            yield self._describe_changes(changes, rate)
        if load.is_nearly_full or _RETENTION in changes:
            yield self.free_space()
        if changes and QUOTA not in changes:
            yield self._describe_changes(changes, rate)

    def make_room(self) -> Iterator[Cure]:
        """Yield what makes room for current keys: less history, and a larger quota."""
        load = self.load
        rest = load.size - (load.current_bytes or 0)
        if load.current_bytes is None and load.new_key_rate > NEARLY_FULL * load.rate:
            rest = load.size - load.in_use  # these writes leave no old revisions
        if load.is_nearly_full and rest > (1 - NEARLY_FULL) * load.size:
            yield self.free_space()
        if not load.quota:
            return
        quota = min(larger_quota(load.size, load.quota), _MAX_QUOTA)
        if quota <= load.quota or is_full(load.size, quota):
            return
        effect = say("That only helps until it is full too.")
        if load.new_key_rate:
            gained = describe_duration((quota - load.quota) / load.rate)
            effect = say("At this rate, that only buys {duration}.", duration=gained)
        text = join_sentences(_raise_quota(quota), effect)
        yield self._set_options(CureKind.QUOTA, text, {QUOTA: str(quota)})

    def free_space(self) -> Cure:
        text = say(
            "Compact and defragment. This drops all old revisions, but new ones will "
            "accumulate. Each member pauses, and watchers that lag must start over."
        )
        return self._maintain(text, "free-space")

    def defragment(self) -> Cure:
        if self.load.seconds_until_full == 0:  # the alarm must be cleared too
            return self.free_space()
        text = say("Defragment the members. Each pauses while its file is rewritten.")
        return self._maintain(text, "defragment-cluster")

    def _rate_to_fit(self) -> float:
        """Return the measured rate, or a cautious one if the quota has ended writes."""
        load = self.load
        if load.seconds_until_full != 0:
            return load.rate
        revisions = sum(row.revisions - row.keys for row in load.history)
        writes = sum(row.writes_per_second for row in load.writes)
        size = load.rate / writes if writes else load.old_bytes / max(revisions, 1)
        assumed = min(_ASSUMED_WRITES * size, _MAX_ASSUMED_RATE)
        if writes and load.is_kubernetes:  # its 10 minutes of history bound the rate
            assumed = min(assumed, _MAX_UNDERCOUNT * load.rate)
        return max(load.rate, assumed, load.old_bytes / load.history_seconds)

    def _quotas(self) -> list[int]:
        """Return the present quota and the larger ones; an unknown one stays."""
        if not self.load.quota:
            return [max(DEFAULT_QUOTA, 2 * self.load.size)]
        quotas = [self.load.quota]
        while quotas[-1] < _MAX_QUOTA:
            quotas.append(min(larger_quota(self.load.size, quotas[-1]), _MAX_QUOTA))
        return [q for q in quotas if q == quotas[0] or not is_full(self.load.size, q)]

    def _fit(self, rate: float, current: int) -> dict[str, str] | None:
        """Return the changes for the smallest quota and its longest retention.

        The present retention ("") comes first, so that none is ever lengthened.
        """
        load, quotas = self.load, self._quotas()
        shorter = () if load.is_kubernetes else _RETENTIONS
        choices = [(q, each, NEARLY_FULL) for q in quotas for each in ("", *shorter)]
        last = ("", *shorter, *(_LAST_RESORTS if shorter else ()))
        choices += [(quotas[-1], each, 1) for each in last]
        for quota, retention, share in choices:
            changes = _periodic(retention) if retention else {}
            kept = kept_seconds(changes, 0) if retention else load.history_seconds
            if _MARGIN * max(rate, 1) * kept + current <= share * quota:
                return changes | ({QUOTA: str(quota)} if quota > quotas[0] else {})
        return None

    def _describe_changes(self, changes: dict[str, str], rate: float) -> Cure:
        parts = [_raise_quota(int(changes[QUOTA])) if QUOTA in changes else NOTHING]
        if retention := changes.get(_RETENTION):
            text = say(
                "Set auto-compaction to keep {retention} of history. Watchers that "
                "fall further behind must start over, and continuous backup gets a "
                "gap if it pauses for longer.",
                retention=retention,
            )
            parts.append(text)
        if rate > self.load.rate:
            text = say(
                "A full cluster takes no writes, so this assumes {size} a minute. "
                "Analyze it again when writes have resumed.",
                size=format_bytes(round(60 * rate)),
            )
            parts.append(text)
        kind = CureKind.COMPACTION if retention else CureKind.QUOTA
        return self._set_options(kind, join_sentences(*parts), changes)

    def _set_options(self, kind: CureKind, text: Text, changes: dict[str, str]) -> Cure:
        spec = self.spec
        settings = tuple(Setting(name=n, value=value) for n, value in changes.items())
        if not spec.is_managed:
            flags = " ".join(f"{OPTIONS[s.name].flag}={s.value}" for s in settings)
            how = say("Restart the members one at a time with {flags}.", flags=flags)
            if QUOTA in changes and self.load.seconds_until_full == 0:
                how = join_sentences(how, say("Then run etcdctl alarm disarm."))
            return Cure(kind=kind, message=join_sentences(text, how), settings=settings)
        words = [f"{each.name}={each.value}" for each in settings]
        if quorum(len(spec.voters)) == len(spec.voters):
            words += ["--accept", BREAKS_QUORUM, "--confirm", spec.name]
            text = join_sentences(
                text, say("The cluster stops serving while a member restarts.")
            )
        command = shlex.join(["etcdpanel", "set-options", spec.name, *words, "--wait"])
        return Cure(kind=kind, message=text, settings=settings, command=command)

    def _maintain(self, text: Text, action: str) -> Cure:
        if not (self.spec.is_managed or self.may_maintain):
            how = say(
                "Use etcdctl, or run etcdpanel allow-maintenance {name}, then "
                "etcdpanel {command} {name}.",
                name=self.spec.name,
                command=action,
            )
            return Cure(kind=CureKind.FREE_SPACE, message=join_sentences(text, how))
        command = shlex.join(["etcdpanel", action, self.spec.name, "--wait"])
        return Cure(kind=CureKind.FREE_SPACE, message=text, command=command)


def _periodic(retention: str) -> dict[str, str]:
    return {"auto_compaction_mode": "periodic", _RETENTION: retention}


def _raise_quota(quota: int) -> Text:
    return say(
        "Raise the quota to {quota}, if each member has the disk and memory for it.",
        quota=format_bytes(quota),
    )
