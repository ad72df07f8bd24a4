"""The etcd versions to choose from, and why the others are ruled out."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from clusters.core.discovery.validation import version_compatibility_problems
from clusters.core.etcd.releases import Version, known_version
from clusters.core.provisioning.default_release import default_version
from clusters.core.request import ClusterRequest, HostCandidate
from clusters.core.spec import HostKind
from clusters.queries import HostView
from clusters.queries.cluster_rows import AdvisoryView, release_advisories
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class VersionChoice:
    """One version that the chosen hosts have or can download."""

    version: str
    is_there: bool
    marks: tuple[AdvisoryView, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class VersionChoices:
    """The versions that support the request; `rest` says why others do not.

    The first is the default. `has_newer` means that it is an installed version and a
    newer one could be downloaded.
    """

    fitting: tuple[VersionChoice, ...] = ()
    rest: tuple[str, ...] = ()
    has_newer: bool = False

    @property
    def default(self) -> str:
        return next((choice.version for choice in self.fitting), "")


def build_version_choices(
    chosen: Sequence[HostView],
    request: ClusterRequest,
    candidates: Mapping[str, HostCandidate],
) -> VersionChoices:
    """Return the versions that every chosen host has or can get, newest first.

    The first is the default for a create. On process hosts, installed ones follow.
    """
    if not chosen:
        return VersionChoices()
    installed = set.intersection(*(set(host.versions) for host in chosen))
    available = set.intersection(*({*h.versions, *h.pullable} for h in chosen))
    known = {version for text in available if (version := known_version(text))}
    problems = {
        v: tuple(_incompatibilities(request, v)) for v in sorted(known, reverse=True)
    }
    compatible = [v for v, reasons in problems.items() if not reasons]
    if any(HostKind(host.kind).capabilities.local for host in chosen):
        compatible.sort(key=lambda version: str(version) not in installed)
    default = default_version([candidates[host.name] for host in chosen], request)
    compatible.sort(key=lambda version: version != default)
    return VersionChoices(
        fitting=tuple(_choice(str(version), installed) for version in compatible),
        rest=tuple(
            dict.fromkeys(reasons[0] for reasons in problems.values() if reasons)
        ),
        has_newer=any(
            str(first) in installed and first < max(compatible)
            for first in compatible[:1]
        ),
    )


def _incompatibilities(request: ClusterRequest, version: Version) -> Iterable[str]:
    return (translate(p.text) for p in version_compatibility_problems(request, version))


def _choice(version: str, installed: set[str]) -> VersionChoice:
    return VersionChoice(
        version=version,
        is_there=version in installed,
        marks=release_advisories(version),
    )
