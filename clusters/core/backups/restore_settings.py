"""Settings that a user can change when restoring a snapshot as a new cluster."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, fields, replace
from typing import Any, Self

from clusters.core.backups.manifest import Manifest
from clusters.core.errors import Problem, SpecError
from clusters.core.etcd.default_options import NARROW_CORS
from clusters.core.etcd.images import image_version
from clusters.core.etcd.options import ALL_OPTIONS, OPTIONS, option_problems
from clusters.core.etcd.other_flags import REFUSED
from clusters.core.etcd.releases import Version, known_version
from clusters.core.health.space import DEFAULT_QUOTA
from clusters.core.quantities import format_in_unit, get_unit_name
from clusters.core.reconfiguration.options import (
    QUOTA,
    OptionChanges,
    Options,
    apply_option_changes,
)
from clusters.core.reconfiguration.upgrades import retag_image
from clusters.core.request import ClusterRequest
from clusters.core.spec import ClusterSpec
from clusters.core.text import say

# The restore and the first start add some pages to the database.
_QUOTA_MARGIN = 256 * 1024


@dataclass(frozen=True, kw_only=True, slots=True)
class RestoreSettings:
    """Empty values keep the snapshot's defaults. An option set to None is removed.

    Without `raise_revision`, the watch of a client that moves from the source waits
    for a revision that the new cluster has not reached, and misses the events before.
    """

    version: str = ""
    size: int | None = None
    client_ports: Sequence[int] = ()
    peer_ports: Sequence[int] = ()
    bind_address: str = ""
    options: OptionChanges = field(default_factory=dict)
    raise_revision: bool = True
    tls: bool | None = None
    new_cas: bool = False

    @classmethod
    def from_values(cls, values: Mapping[str, Any]) -> Self:
        """Pick the settings out of a validated form or request body."""
        return cls(**{f.name: values[f.name] for f in fields(cls) if f.name in values})

    def as_json(self) -> dict[str, Any]:
        """Serialize, omitting newer fields if empty so that old hashes stay valid."""
        return {k: v for k, v in asdict(self).items() if v or k != "bind_address"}

    def apply(self, request: ClusterRequest) -> ClusterRequest:
        """Apply the settings to a request; raise SpecError for an unknown option."""
        options = self.options
        # Whatever a manifest has can be removed. The create checks the rest.
        known = {*ALL_OPTIONS, *REFUSED, *request.options}
        if unknown := {name: "" for name in options if name not in known}:
            raise SpecError(tuple(option_problems(unknown, None)))
        version = self.version or request.version
        tls = (request.tls or self.new_cas) if self.tls is None else self.tls
        inherited = request.options if tls else {**NARROW_CORS, **request.options}
        return replace(
            request,
            version=version,
            raise_revision=self.raise_revision,
            image=_image_for(request.image, version),
            size=request.size if self.size is None else self.size,
            client_ports=tuple(self.client_ports),
            peer_ports=tuple(self.peer_ports),
            bind_address=self.bind_address.strip() or request.bind_address,
            options=apply_option_changes(inherited, options),
            tls=tls,
            keeps_cas=request.keeps_cas and not self.new_cas,
        )

    def require_tls(self, default: ClusterRequest, manifest: Manifest) -> None:
        """Raise SpecError if TLS is turned off for a snapshot of a TLS cluster."""
        if self.tls is False and default.tls and not manifest.uploaded:
            text = say("A snapshot of a cluster with TLS is restored with TLS.")
            raise SpecError([Problem(field="tls", code="tls_required", text=text)])

    def refuse_in_place(self) -> None:
        """Raise SpecError for settings that an in-place restore would ignore."""
        own = (f.name for f in fields(self) if f.name != "raise_revision")
        names = [name for name in own if getattr(self, name)]
        if names := names + ["tls"] * (self.tls is False):
            raise SpecError(list(map(new_cluster_only, names)))


UNCHANGED = RestoreSettings()


def new_cluster_only(name: str) -> Problem:
    text = say("This applies to a new cluster only, not to a restore in place.")
    return Problem(field=name, code="new_cluster_only", text=text)


def _image_for(image: str, version: str) -> str:
    """Retag a custom image whose tag names another version."""
    wanted = known_version(version)
    if wanted is None or image_version(image) == wanted:
        return image
    return retag_image(image, str(wanted)) or image


def raised_quota(options: Options, snapshot_size: int) -> int | None:
    """Return a quota with space to grow, or None if the snapshot already fits."""
    quota = options.get(QUOTA) or DEFAULT_QUOTA
    if not isinstance(quota, int) or not 0 < quota < snapshot_size + _QUOTA_MARGIN:
        return None
    return max(1 << (snapshot_size * 5 // 4).bit_length(), OPTIONS[QUOTA].low)


def snapshot_problems(
    request: ClusterRequest | ClusterSpec, manifest: Manifest
) -> Iterator[Problem]:
    """Yield problems if the cluster could not read the snapshot or accept writes."""
    wanted, written = (
        known_version(request.version),
        Version.parse(manifest.etcd_version),
    )
    if wanted and written and wanted.major_minor < written.major_minor:
        text = say(
            "etcd {version} cannot read a snapshot of etcd {line}. Choose {line} or "
            "newer.",
            version=str(wanted),
            line=".".join(map(str, written.major_minor)),
        )
        yield Problem(field="version", code="snapshot_newer", text=text)
    if quota := raised_quota(request.options, manifest.size):
        text = say(
            "The snapshot has {size} {unit}, which fills the quota: etcd would refuse "
            "all writes. Set the option quota_backend_bytes, for example to {quota}.",
            size=format_in_unit(manifest.size, manifest.size),
            unit=get_unit_name(manifest.size),
            quota=str(quota),
        )
        yield Problem(field=f"options.{QUOTA}", code="quota_below_data", text=text)
