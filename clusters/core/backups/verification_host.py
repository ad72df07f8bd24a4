"""Choice of the host and release that test a snapshot whose cluster has no host."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from clusters.core.errors import ConflictError
from clusters.core.etcd.releases import MINOR_RELEASES, NEWEST, Version, known_version
from clusters.core.request import HostCandidate
from clusters.core.spec import CLIENT_PORT, PEER_PORT, ClusterSpec, MemberSpec
from clusters.core.text import say


@dataclass(frozen=True, slots=True)
class _Option:
    host: HostCandidate
    version: Version
    needs_download: bool

    @property
    def rank(self) -> tuple[bool, bool, tuple[int, int], bool, int, str]:
        """Prefer no download, then the panel's machine, then the closest release."""
        return (
            self.needs_download,
            bool(self.host.machine),
            self.version.major_minor,
            self.host.capabilities.containers,
            -self.version.patch,
            self.host.name,
        )


def build_verification_spec(
    name: str, snapshot_version: str, candidates: Iterable[HostCandidate]
) -> ClusterSpec:
    """Return a definition with the host and release; ConflictError if none fits.

    A release fits unless its minor version is older than the snapshot's.
    """
    written = Version.parse(snapshot_version)
    if written and written.major_minor > NEWEST.major_minor:
        raise _unknown_release_error(written)
    oldest = max(written.major_minor if written else (0, 0), min(MINOR_RELEASES))
    options = (option for host in candidates for option in _options(host))
    fitting = (option for option in options if option.version.major_minor >= oldest)
    best = min(fitting, key=lambda option: option.rank, default=None)
    if best is None:
        raise _no_host_error(oldest)
    member = MemberSpec(
        name="trial", host=best.host.name, client_port=CLIENT_PORT, peer_port=PEER_PORT
    )
    return ClusterSpec(
        name=name,
        size=1,
        version=str(best.version),
        host_kind=best.host.kind,
        members=(member,),
        token=name,
    )


def _options(host: HostCandidate) -> Iterator[_Option]:
    facts = host.facts
    if facts is None or not facts.usable or host.is_drained:
        return
    for text in (*facts.versions, *facts.pullable):
        if version := known_version(text):
            yield _Option(host, version, needs_download=text not in facts.versions)


def _unknown_release_error(written: Version) -> ConflictError:
    return ConflictError(
        say(
            "Snapshots cannot be verified: they are from etcd {version}, but this "
            "panel supports etcd up to {newest}.",
            version=str(written),
            newest=".".join(map(str, NEWEST.major_minor)),
        ),
        code="no_verification_host",
        advice=say("Upgrade the panel."),
    )


def _no_host_error(oldest: tuple[int, int]) -> ConflictError:
    return ConflictError(
        say(
            "Snapshots cannot be verified: no usable host has or can download etcd "
            "{line} or newer.",
            line=".".join(map(str, oldest)),
        ),
        code="no_verification_host",
        advice=say("Add a host, or install that release on one."),
    )
