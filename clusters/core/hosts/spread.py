"""Distribution of members over zones and hosts."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from clusters.core.request import HostCandidate


def choose_host(
    eligible: Sequence[str],
    occupied: Iterable[str],
    candidates: Mapping[str, HostCandidate],
) -> str:
    """Return the best of the `eligible` hosts for one more member; "" if there is none.

    `occupied` has the host of each member that stays. The zone with the fewest members
    wins, then the host with the fewest, then the first one listed. A host without a
    zone is a zone of its own.
    """
    per_host = Counter(occupied)
    per_zone = Counter(_zone_key(host, candidates) for host in per_host.elements())
    return min(
        eligible,
        key=lambda host: (per_zone[_zone_key(host, candidates)], per_host[host]),
        default="",
    )


def spread_members(
    count: int,
    eligible: Sequence[str],
    candidates: Mapping[str, HostCandidate],
    occupied: Iterable[str] = (),
) -> tuple[str, ...]:
    """Return the host of each of `count` new members; round-robin without zones."""
    existing, chosen = tuple(occupied), list[str]()
    for _ in range(count):
        chosen.append(choose_host(eligible, (*existing, *chosen), candidates))
    return tuple(chosen)


def _zone_key(host: str, candidates: Mapping[str, HostCandidate]) -> tuple[str, str]:
    zone = candidates[host].zone if host in candidates else ""
    return (zone, "") if zone else ("", host)
