"""The release that the panel picks for a new cluster whose request names none."""

from collections.abc import Collection, Iterable, Iterator, Sequence

from clusters.core.discovery.validation import is_compatible_version
from clusters.core.errors import Problem
from clusters.core.etcd.images import image_version
from clusters.core.etcd.releases import (
    MINOR_RELEASES,
    NEWEST,
    Version,
    get_advisories,
    has_data_loss_bugs,
    known_version,
)
from clusters.core.provisioning.validation import version_problems
from clusters.core.provisioning.versions import resolve_version
from clusters.core.request import ClusterRequest, HostCandidate
from clusters.core.text import say

EMPTY_REQUEST = ClusterRequest(name="")


def choose_release(request: ClusterRequest, hosts: Sequence[HostCandidate]) -> Version:
    """Return the release of a request: the one that it names, or else the default."""
    written = resolve_version(request.version, hosts, image=request.image)
    named = known_version(written) or image_version(request.image)
    return named or default_version(hosts, request)


def release_warnings(
    request: ClusterRequest, hosts: Sequence[HostCandidate]
) -> Iterator[Problem]:
    """Yield the problems of a request's release, unless it names the full version."""
    if Version.parse(request.version):
        return
    version = choose_release(request, hosts)
    yield from version_problems(str(version))
    if version != image_version(request.image):
        yield from picked_release_warnings(version)


def picked_release_warnings(version: Version) -> Iterator[Problem]:
    """Warn if a release that the panel has picked can lose data.

    A corrupting release has a warning of its own, which holds whoever chose it.
    """
    if has_data_loss_bugs(version) and not _is_corrupting(version):
        text = say(
            "etcd {version} has known data-loss bugs, and no suitable release without "
            "them is installed or can be downloaded. Install etcd {newest} or a newer "
            "release.",
            version=str(version),
            newest=str(MINOR_RELEASES[version.major_minor].newest),
        )
        yield Problem(
            field="version", code="release_data_loss", text=text, can_accept=True
        )


def default_version(
    candidates: Sequence[HostCandidate], request: ClusterRequest = EMPTY_REQUEST
) -> Version:
    """Return the newest of the safest compatible releases that all hosts can run.

    Process hosts keep to a safe installed release, so that a first create does not wait
    for a download. Fall back to the newest compatible release known.
    """

    def fitting(versions: Iterable[Version]) -> list[Version]:
        return [v for v in versions if is_compatible_version(request, v)]

    offered = fitting(common_releases(candidates))
    if offered and has_data_loss_bugs(max(offered)):
        offered = fitting(common_releases(candidates, with_published=True))
    known = fitting(line.newest for line in MINOR_RELEASES.values())
    return max(keep_safest(offered or known), default=NEWEST)


def keep_safest(versions: Collection[Version]) -> list[Version]:
    """Return the releases without data-loss bugs, or else the least dangerous ones."""
    return (
        [version for version in versions if not has_data_loss_bugs(version)]
        or [version for version in versions if not _is_corrupting(version)]
        or list(versions)
    )


def common_releases(
    candidates: Sequence[HostCandidate], *, with_published: bool = False
) -> set[Version]:
    """Return the releases that every checked host has or can get.

    `with_published` adds those that a process host is known to be able to download.
    """
    offered = [
        available_releases(candidate)
        | _known(candidate.facts.published if with_published else ())
        for candidate in candidates
        if candidate.facts is not None
    ]
    return set.intersection(*offered) if offered else set()


def available_releases(candidate: HostCandidate) -> set[Version]:
    """Return the releases a host has or can get; process hosts prefer installed ones.

    A systemd host has what the panel can upload, which excludes the packaged etcd.
    """
    facts = candidate.facts
    written = (*facts.versions, *facts.pullable) if facts else ()
    if facts and facts.versions and candidate.capabilities.local:
        written = facts.versions
    return _known(written)


def _known(written: Iterable[str]) -> set[Version]:
    return {version for text in written if (version := known_version(text))}


def _is_corrupting(version: Version) -> bool:
    return any(advisory.must_accept for advisory in get_advisories(version))
