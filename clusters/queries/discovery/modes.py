"""Bootstrap modes and their compatibility with etcd versions."""

from dataclasses import dataclass, replace

from clusters.core.discovery.compatibility import compatibility_matrix
from clusters.core.discovery.validation import FIELDS, version_compatibility_problems
from clusters.core.etcd.releases import Version
from clusters.core.provisioning.versions import resolve_version
from clusters.core.request import ClusterRequest
from clusters.core.spec import BY_REGISTRY, BootstrapMode
from clusters.queries.texts import translate

_PROTOCOLS = {
    BootstrapMode.DISCOVERY_V2: "v2",
    BootstrapMode.DISCOVERY_V3: "v3",
}
# From the recommended mode to the last resort.
_ORDER = (
    BootstrapMode.STATIC,
    BootstrapMode.DISCOVERY_V3,
    BootstrapMode.DISCOVERY_V2,
    BootstrapMode.DNS_SRV,
    BootstrapMode.DISCOVERY_PUBLIC,
)


@dataclass(frozen=True, kw_only=True, slots=True)
class ModeCard:
    """One bootstrap mode as a choice in the create form.

    `reason` says why the chosen version rules it out; `fields` are the `discovery`
    fields that it uses.
    """

    mode: str
    reason: str
    fields: tuple[str, ...]
    protocol: str
    registers: bool

    @property
    def is_possible(self) -> bool:
        return not self.reason


@dataclass(frozen=True, kw_only=True, slots=True)
class GridCell:
    """One mode with one etcd minor version; `reason` is empty if it works."""

    mode: str
    version: str
    code: str
    reason: str


def mode_cards(request: ClusterRequest) -> tuple[ModeCard, ...]:
    """Return every mode and whether the requested version supports it."""
    version = Version.parse(resolve_version(request.version))
    return tuple(_card(mode, request, version) for mode in _ORDER)


def mode_grid() -> tuple[GridCell, ...]:
    return tuple(
        GridCell(
            mode=mode.value,
            version=str(version),
            code=found.code if found else "",
            reason=translate(found.text) if found else "",
        )
        for mode, version, found in compatibility_matrix()
    )


def _card(
    mode: BootstrapMode, request: ClusterRequest, version: Version | None
) -> ModeCard:
    reason = ""
    if version is not None:
        candidate = replace(request, bootstrap=mode.value)
        problems = [
            p
            for p in version_compatibility_problems(candidate, version)
            if p.field == "bootstrap"
        ]
        reason = translate(problems[0].text) if problems else ""
    return ModeCard(
        mode=mode.value,
        reason=reason,
        fields=tuple(sorted(FIELDS[mode])),
        protocol=_PROTOCOLS.get(mode, ""),
        registers=mode in BY_REGISTRY,
    )
