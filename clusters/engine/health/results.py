"""Store the results of cluster health checks, many in one transaction."""

import logging
import uuid
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Self

from django.db import transaction
from django.db.models.functions import Now

from clusters.core.health.facts import ClusterHealthFacts
from clusters.core.health.space import SpaceUsage
from clusters.core.health.watermark import RevisionWatermark
from clusters.engine.health import space_samples
from clusters.engine.health.external_transitions import member_transitions
from clusters.models import Cluster, Observation, StateTransition

log = logging.getLogger(__name__)

# An older result, as from a worker that was frozen, must not be shown as current.
MAX_AGE_SECONDS = 60.0


@dataclass(frozen=True, kw_only=True, slots=True)
class CheckStart:
    """The database's state when a check began, read before any member is probed.

    `time` is Unix time by the database's clock. `previous` holds the facts of the
    cluster's stored observation. A check that `is_quick` takes over from these that the
    definition is current and that no member diverges.
    """

    time: float
    generation: int
    previous: ClusterHealthFacts
    is_quick: bool = False

    @classmethod
    def read(cls, cluster: Cluster) -> Self:
        rows = Cluster.objects.filter(pk=cluster.pk)
        return cls.at(
            *rows.values_list(Now(), "generation", "observation__facts").get()
        )

    @classmethod
    def at(
        cls, now: datetime, generation: int, facts: ClusterHealthFacts | None
    ) -> Self:
        return cls(time=now.timestamp(), generation=generation, previous=facts or {})

    @property
    def last_full_check(self) -> float:
        """The start of the full check that `previous` is based on, or 0."""
        return float(self.previous.get("began_at", 0))

    def as_facts(self) -> ClusterHealthFacts:
        """Return the start of the latest full check (`began_at`) and of the latest
        check of either kind (`probed_at`)."""
        full_check = self.last_full_check if self.is_quick else self.time
        return {"began_at": full_check, "probed_at": self.time}

    def is_superseded_by(self, stored: ClusterHealthFacts) -> bool:
        """Return whether this check must not replace the stored facts.

        A quick check replaces only the facts that it started from. A full check yields
        only to a later full check that was stored while it ran; one stored earlier can
        seem later if the database's clock was set back.
        """
        if self.is_quick:
            return stored != self.previous
        full_check = float(stored.get("began_at", 0))
        return full_check != self.last_full_check and full_check > self.time


@dataclass(frozen=True, kw_only=True, slots=True)
class CheckResult:
    """The unsaved observations of one cluster and its members."""

    cluster: Cluster
    start: CheckStart
    observation: Observation
    members: tuple[Observation, ...]
    reached: RevisionWatermark
    space: SpaceUsage | None


def store(results: Sequence[CheckResult], *, wait: bool) -> set[uuid.UUID]:
    """Store results of different clusters, and return the IDs of those stored.

    A result is dropped if it is superseded or too old, or if its cluster was changed or
    deleted during the check. Without `wait` it is also dropped while another
    transaction has locked the cluster, so that one cluster cannot delay a batch.
    """
    by_id = {result.cluster.pk: result for result in results}
    with transaction.atomic():
        # Operations lock the cluster before they delete its observations.
        clusters = Cluster.objects.filter(pk__in=by_id).order_by("pk")
        clusters = clusters.select_for_update(skip_locked=not wait, no_key=True)
        rows = list(clusters.values_list("pk", "generation", Now()))
        current = [
            by_id[pk] for pk, number, _ in rows if number == by_id[pk].start.generation
        ]
        if not current:
            return set()
        batch = _Batch(current, now=rows[0][2])
        stored = {result.cluster.pk for result in current if batch.add(result)}
        batch.write()
    return stored


class _Batch:
    """The writes for some locked clusters, collected to take few statements."""

    def __init__(self, results: Sequence[CheckResult], now: datetime) -> None:
        self._now = now
        cluster_ids = [result.cluster.pk for result in results]
        member_ids = [new.member_id for result in results for new in result.members]
        rows = Observation.objects.filter(cluster__in=cluster_ids)
        # Accepting a cluster's data locks its observation first and the cluster second,
        # so waiting for that lock could deadlock.
        locked = rows.select_for_update(skip_locked=True)
        self._clusters = {row.cluster_id: row for row in locked}
        self._busy: set[uuid.UUID] = set()
        if missing := set(cluster_ids) - set(self._clusters):
            existing = rows.filter(cluster__in=missing)
            self._busy.update(existing.values_list("cluster", flat=True))
        members = Observation.objects.filter(member__in=member_ids)
        self._members = {row.member_id: row for row in members}
        self._changed: list[Observation] = []
        self._unchanged: list[int] = []
        self._transitions: list[StateTransition] = []
        self._samples: dict[uuid.UUID, SpaceUsage] = {}

    def add(self, result: CheckResult) -> bool:
        """Queue the writes of one result, and return False if it is dropped."""
        cluster_id, start = result.cluster.pk, result.start
        old = self._clusters.get(cluster_id)
        stored: ClusterHealthFacts = old.cluster_facts if old else {}
        if cluster_id in self._busy or start.is_superseded_by(stored):
            return False
        if (age := self._now.timestamp() - start.time) > MAX_AGE_SECONDS:
            log.warning("Dropped a check of %s that took %d s.", result.cluster, age)
            return False
        for member in result.members:
            self._replace(self._members.get(member.member_id), member)
        reached = result.reached.merge(
            RevisionWatermark.from_facts(stored),
            RevisionWatermark.from_facts(start.previous),
        )
        result.observation.cluster_facts.update(start.as_facts() | reached.as_facts())
        self._replace(old, result.observation)
        self._transitions += member_transitions(result.observation, stored)
        if result.space and space_samples.is_due(old.seen_at if old else None):
            self._samples[cluster_id] = result.space
        return True

    def write(self) -> None:
        Observation.objects.filter(pk__in=self._unchanged).update(seen_at=self._now)
        for subject in ("cluster", "member"):
            Observation.objects.bulk_create(
                [row for row in self._changed if getattr(row, f"{subject}_id")],
                update_conflicts=True,
                unique_fields=[subject],
                update_fields=["status", "facts", "since", "seen_at"],
            )
        StateTransition.objects.bulk_create(self._transitions)
        space_samples.store(self._samples)

    def _replace(self, old: Observation | None, new: Observation) -> None:
        if old and (old.status, old.facts) == (new.status, new.facts):
            self._unchanged.append(old.pk)
            return
        new.seen_at = self._now
        new.since = old.since if old and new.has_same_condition(old) else self._now
        self._changed.append(new)
        if transition := new.transition_from(old):
            self._transitions.append(transition)
