"""Differences between an outdated definition and the running members."""

from dataclasses import dataclass

from clusters.core.health.facts import ClusterHealthFacts
from clusters.core.members.outdated import OutdatedDefinition
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class OutdatedView:
    """The differences, and the fingerprint that confirms exactly these."""

    differences: tuple[str, ...]
    fingerprint: str


def outdated_view(facts: ClusterHealthFacts, generation: int) -> OutdatedView | None:
    outdated = OutdatedDefinition.from_facts(facts, generation)
    if outdated is None:
        return None
    return OutdatedView(
        differences=tuple(map(translate, outdated.differences)),
        fingerprint=outdated.fingerprint,
    )
