"""Preview the plan for a new cluster without writing anything."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from clusters.core.clients.locations import describe_access
from clusters.core.discovery.dns import build_zone, zone_lines
from clusters.core.errors import Problem, SpecError
from clusters.core.etcd.ids import as_hex_or_empty
from clusters.core.etcd.images import full_reference
from clusters.core.etcd.option_input import format_option
from clusters.core.etcd.topology import failures_survived, quorum
from clusters.core.hosts.default_host import with_default_host
from clusters.core.hosts.failure_domains import domain_losses
from clusters.core.observed import (
    HostFacts,
    ObservedCluster,
    ObservedHost,
    ObservedImage,
)
from clusters.core.plan import Step, format_plan
from clusters.core.plan.discovery import get_discovery_target
from clusters.core.plan.lifecycle import plan_create
from clusters.core.provisioning.builder import (
    build_spec,
    build_validated_spec,
)
from clusters.core.provisioning.default_release import release_warnings
from clusters.core.provisioning.ports import can_reallocate_ports
from clusters.core.provisioning.tls_note import describe_tls
from clusters.core.provisioning.validation import request_problems
from clusters.core.request import ClusterRequest, DiscoveryResources, HostCandidate
from clusters.core.spec import ClusterSpec
from clusters.queries.advisory import report_advisory
from clusters.queries.cluster_rows import AdvisoryView, release_advisories
from clusters.queries.discovery.resources import discovery_resources
from clusters.queries.hosts.candidates import host_candidates
from clusters.queries.provisioning.names import name_problems
from clusters.queries.provisioning.supplied_ca import (
    supplied_ca_warnings,
    validate_supplied_ca,
)
from clusters.queries.surroundings import ProvisioningEnvironment
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class PlannedMember:
    """One member of a planned cluster."""

    name: str
    id: str
    host: str
    endpoint: str
    peer_url: str
    client_url: str
    client_port: int
    peer_port: int
    role: str
    address: str
    published_address: str = ""
    zone: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class PlannedStep:
    """One step of the plan."""

    kind: str
    target: str
    host: str
    cause: str


@dataclass(frozen=True, kw_only=True, slots=True)
class PlannedLoss:
    """The loss of one host or zone, after which `remaining` voters would serve."""

    kind: str
    name: str
    members: tuple[str, ...]
    remaining: int
    keeps_quorum: bool
    text: str


@dataclass(frozen=True, kw_only=True, slots=True)
class PlanPreview:
    """The full plan. Send `fingerprint` back to ensure that it has not changed."""

    spec: ClusterSpec
    name: str
    version: str
    image: str
    network: str
    token: str
    cluster_id: str
    quorum: int
    failures_survived: int
    members: tuple[PlannedMember, ...]
    steps: tuple[PlannedStep, ...]
    text: str
    marks: tuple[AdvisoryView, ...]
    fingerprint: str
    ports_may_move: bool
    bootstrap: str
    # The released name of `discovery_target`: the store, service or domain.
    meeting_place: str
    discovery_url: str
    zone_lines: tuple[str, ...]
    reachability: str = ""
    host_losses: tuple[PlannedLoss, ...] = ()
    tls: bool = False
    tls_note: str = ""
    server_names: tuple[str, ...] = ()
    is_on_own_machine: bool = False

    @property
    def discovery_target(self) -> str:
        return self.meeting_place

    @property
    def option_lines(self) -> list[str]:
        options = sorted(self.spec.options.items())
        return [f"{name}={format_option(name, value)}" for name, value in options]

    @property
    def shown_losses(self) -> tuple[PlannedLoss, ...]:
        """Return the losses to display: none for one host on the panel's machine."""
        is_trivial = self.is_on_own_machine and not self.spec.hosts[1:]
        return () if is_trivial else self.host_losses


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterEvaluation:
    """A request's warnings, accepted or not, and either its problems or its plan."""

    warnings: tuple[Problem, ...] = ()
    problems: tuple[Problem, ...] = ()
    plan: PlanPreview | None = None


def preview_cluster(request: ClusterRequest) -> PlanPreview:
    """Return the plan for a request, or raise SpecError with all its problems.

    It uses the last check of the hosts; the worker checks them again.
    """
    candidates, resources = host_candidates(), discovery_resources()
    spec = _draft_spec(request, candidates, resources)
    placed = with_default_host(request, candidates)
    report_advisory(request_problems(placed, candidates, resources))
    report_advisory(supplied_ca_warnings(request.ca_certificate, request.ca_key))
    return _build_preview(request, spec, candidates)


def evaluate_cluster(
    request: ClusterRequest, around: ProvisioningEnvironment
) -> ClusterEvaluation:
    """Validate a request once and return its warnings and its problems or plan.

    Unaccepted warnings do not hide the plan; they only block the create.
    """
    request = with_default_host(request, around.offers)
    found = tuple(request_problems(request, around.offers, around.discovery))
    warnings = _warnings(request, found, around.offers)
    problems = (*name_problems(request.name), *(p for p in found if not p.can_accept))
    if problems:
        return ClusterEvaluation(warnings=warnings, problems=problems)
    codes = tuple(warning.code for warning in warnings)
    try:
        accepted = replace(request, accept=codes)
        spec = build_validated_spec(accepted, around.offers, around.discovery)
        validate_supplied_ca(request.ca_certificate, request.ca_key, spec)
    except SpecError as error:
        return ClusterEvaluation(warnings=warnings, problems=tuple(error.problems))
    return ClusterEvaluation(
        warnings=warnings, plan=_build_preview(request, spec, around.offers)
    )


def _build_preview(
    request: ClusterRequest, spec: ClusterSpec, candidates: Mapping[str, HostCandidate]
) -> PlanPreview:
    planned = replace(spec, enables_auth=bool(request.root_password))
    steps = plan_create(planned, _assumed_state(spec, candidates))
    return PlanPreview(
        spec=spec,
        name=spec.name,
        version=spec.version,
        image=_image(spec, candidates) if spec.capabilities.images else "",
        network=spec.network_name if spec.capabilities.networks else "",
        token=spec.token,
        cluster_id=as_hex_or_empty(spec.predicted_cluster_id()),
        quorum=quorum(spec.size),
        failures_survived=failures_survived(spec.size),
        members=_members(spec, candidates),
        steps=tuple(map(planned_step, steps)),
        text=format_plan(steps),
        marks=release_advisories(spec.version),
        fingerprint=spec.fingerprint(),
        ports_may_move=can_reallocate_ports(request),
        bootstrap=spec.bootstrap,
        meeting_place=get_discovery_target(spec),
        discovery_url=spec.discovery.url,
        zone_lines=zone_lines(build_zone(spec)) if spec.discovery.domain else (),
        reachability=translate(describe_access(spec, candidates)),
        host_losses=_losses(spec, candidates),
        tls=spec.has_certificates,
        tls_note=translate(
            describe_tls(spec, has_supplied_ca=bool(request.ca_certificate))
        ),
        server_names=spec.server_names,
        is_on_own_machine=not any(candidates[name].machine for name in spec.hosts),
    )


def request_warnings(request: ClusterRequest) -> tuple[Problem, ...]:
    """Return every warning of a request, accepted or not."""
    candidates = host_candidates()
    request = with_default_host(request, candidates)
    found = tuple(request_problems(request, candidates, discovery_resources()))
    return _warnings(request, found, candidates)


def _warnings(
    request: ClusterRequest,
    found: Sequence[Problem],
    candidates: Mapping[str, HostCandidate],
) -> tuple[Problem, ...]:
    """Return the warnings in `found`, plus those of the CA and the default version."""
    found = (*found, *supplied_ca_warnings(request.ca_certificate, request.ca_key))
    chosen = [candidates[name] for name in request.hosts if name in candidates]
    if chosen:
        found = (*found, *release_warnings(request, chosen))
    return tuple(problem for problem in found if problem.can_accept)


def _draft_spec(
    request: ClusterRequest,
    candidates: Mapping[str, HostCandidate],
    resources: DiscoveryResources,
) -> ClusterSpec:
    taken = name_problems(request.name)
    try:
        spec = build_spec(request, candidates, resources)
        validate_supplied_ca(request.ca_certificate, request.ca_key, spec)
    except SpecError as error:
        raise SpecError((*taken, *error.problems)) from error
    if taken:
        raise SpecError(taken)
    return spec


def _members(
    spec: ClusterSpec, candidates: Mapping[str, HostCandidate]
) -> tuple[PlannedMember, ...]:
    return tuple(
        PlannedMember(
            name=member.name,
            id=as_hex_or_empty(spec.predicted_member_id(member)),
            host=member.host,
            endpoint=spec.endpoint(member),
            peer_url=spec.peer_url(member),
            client_url=spec.client_url(member),
            client_port=member.client_port,
            peer_port=member.peer_port,
            role=member.role,
            address=member.address,
            published_address=member.published_address,
            zone=candidates[member.host].zone,
        )
        for member in spec.members
    )


def _losses(
    spec: ClusterSpec, candidates: Mapping[str, HostCandidate]
) -> tuple[PlannedLoss, ...]:
    zones = {host: candidates[host].zone for host in spec.hosts}
    return tuple(
        PlannedLoss(
            kind=loss.kind.value,
            name=loss.name,
            members=loss.members,
            remaining=loss.remaining,
            keeps_quorum=loss.keeps_quorum,
            text=translate(loss.text),
        )
        for loss in domain_losses(spec, zones)
    )


def planned_step(step: Step) -> PlannedStep:
    return PlannedStep(
        kind=step.kind,
        target=step.target,
        host=step.host,
        cause=translate(step.cause),
    )


def _image(spec: ClusterSpec, candidates: Mapping[str, HostCandidate]) -> str:
    """Return the image reference, or "" while the host's repository is unknown."""
    repository = candidates[spec.hosts[0]].image_repository
    if not spec.image and not repository:
        return ""
    return full_reference(spec.image, repository, spec.version)


def _assumed_state(
    spec: ClusterSpec, candidates: Mapping[str, HostCandidate]
) -> ObservedCluster:
    hosts = {}
    for name in spec.hosts:
        facts = candidates[name].facts or HostFacts(usable=True)
        reference = _image(spec, candidates)
        has_image = not spec.image and spec.version in facts.versions
        image = (
            ObservedImage(id="", reference=reference, pinned="") if has_image else None
        )
        hosts[name] = ObservedHost(name=name, facts=facts, image=image)
    return ObservedCluster(installation="", hosts=hosts)
