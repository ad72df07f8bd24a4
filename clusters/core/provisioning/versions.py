"""Resolution of a minor version such as `3.6` to its newest patch release."""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from clusters.core.etcd.images import image_version
from clusters.core.etcd.releases import MINOR_RELEASES, Version
from clusters.core.request import ClusterRequest, HostCandidate


def resolve_version(
    text: str,
    hosts: Iterable[HostCandidate] = (),
    *,
    image: str = "",
    running: str = "",
) -> str:
    """Return the newest patch of a minor version that all hosts have or can get.

    An image tagged with that minor version takes precedence. The result is never an
    older patch than `running`. Any other text is returned unchanged.
    """
    first = Version.parse(f"{text.strip()}.0")
    if first is None or first.major_minor not in MINOR_RELEASES:
        return text
    if (tagged := image_version(image)) and tagged.major_minor == first.major_minor:
        return str(tagged)
    offered = [
        _patches(first, (*host.facts.versions, *host.facts.pullable))
        for host in hosts
        if host.facts is not None
    ]
    common = set.intersection(*offered) if offered else set()
    return str(
        max(
            (common or {MINOR_RELEASES[first.major_minor].newest})
            | _patches(first, [running])
        )
    )


def with_full_version(
    request: ClusterRequest, candidates: Mapping[str, HostCandidate]
) -> ClusterRequest:
    """Return the request with its version resolved for its hosts."""
    hosts = [candidates[name] for name in request.hosts if name in candidates]
    version = resolve_version(request.version, hosts, image=request.image)
    return replace(request, version=version)


def _patches(first: Version, versions: Iterable[str]) -> set[Version]:
    return {
        v
        for v in map(Version.parse, versions)
        if v and v.major_minor == first.major_minor
    }
