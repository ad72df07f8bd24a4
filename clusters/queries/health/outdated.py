"""Differences between an outdated definition and the running members."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from clusters.core.members.outdated import OutdatedDefinition
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class OutdatedView:
    """The differences, and the fingerprint that confirms exactly these."""

    differences: tuple[str, ...]
    fingerprint: str


def outdated_view(facts: Mapping[str, Any], generation: int) -> OutdatedView | None:
    outdated = OutdatedDefinition.from_facts(facts, generation)
    if outdated is None:
        return None
    return OutdatedView(
        differences=tuple(map(translate, outdated.differences)),
        fingerprint=outdated.fingerprint,
    )
