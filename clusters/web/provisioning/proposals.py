"""Evaluate the create form: its problems and the plan that it would produce."""

from collections.abc import Mapping
from dataclasses import dataclass
from uuid import UUID

from django.http import QueryDict
from django.utils.translation import gettext

from clusters import queries
from clusters.core.hosts.publishing import spans_machines
from clusters.core.request import HostCandidate
from clusters.core.spec import HostKind
from clusters.queries import CheckView, PlanPreview
from clusters.queries.hosts.candidates import default_host
from clusters.web.parameters import clean_text, parse_number, text_param
from clusters.web.provisioning.discovery_section import (
    DiscoverySection,
    build_discovery_section,
)
from clusters.web.provisioning.forms import INITIAL_VALUES, ClusterForm
from clusters.web.provisioning.plan_form import BaseProposal, Blocker, request_digest
from clusters.web.provisioning.prefill import form_data_from_operation
from clusters.web.provisioning.settings_summary import summarize_cluster_settings
from clusters.web.provisioning.version_choices import (
    VersionChoices,
    build_version_choices,
)
from clusters.web.who_connects import WhoConnects, read_who_connects

DEFAULT_SIZE = 3
_MAX_LENGTH = 40


@dataclass(kw_only=True, slots=True)
class Proposal(BaseProposal):
    """The create form and everything that is shown with it."""

    form: ClusterForm
    chosen: tuple[str, ...]
    versions: VersionChoices
    discovery: DiscoverySection
    candidates: Mapping[str, HostCandidate]
    who: WhoConnects

    @property
    def remote_hosts(self) -> frozenset[str]:
        return frozenset(name for name, host in self.candidates.items() if host.machine)

    @property
    def host_sets(self) -> list[tuple[HostKind, list[str]]]:
        """Return, by kind, the machines over which a cluster could be spread."""
        by_kind: dict[HostKind, list[str]] = {}
        for host in self.hosts:
            is_remote = host.name in self.remote_hosts and host.advertise_address
            if is_remote and host.usable and not host.is_drained:
                by_kind.setdefault(HostKind(host.kind), []).append(host.name)
        return [(kind, names) for kind, names in by_kind.items() if names[1:]]

    @property
    def is_store_missing(self) -> bool:
        """Return whether the mode needs a store, and none fits or is being created."""
        is_named = bool(self.form.data.get("discovery.store"))
        none_fits = "store_out_of_reach" in self.problems and not is_named
        is_missing = none_fits or "store_missing" in self.problems
        return is_missing and not self.discovery.is_waiting

    @property
    def store_is_published(self) -> bool:
        """Return whether a store created from this form would be open to machines."""
        chosen = (self.candidates[n] for n in self.chosen if n in self.candidates)
        return not self.form.data.get("network") and spans_machines(chosen)

    @property
    def size(self) -> int:
        """Return the chosen size, or 0 if there is none."""
        return parse_number(self.form.data.get("size", ""))

    @property
    def lost_version(self) -> str:
        """Return the chosen version if the other choices now rule it out."""
        known = {"", *(choice.version for choice in self.versions.fitting)}
        return self._lost("version", known)

    @property
    def lost_store(self) -> str:
        """Return the chosen store if it no longer fits the chosen mode."""
        return self._lost("discovery.store", {"", *self.discovery.store_names})

    def _lost(self, field: str, known: set[str]) -> str:
        value = clean_text(self.form.data.get(field, ""), _MAX_LENGTH)
        return "" if value in known else value

    @property
    def settings(self) -> tuple[str, ...]:
        """Summarize the collapsed settings section."""
        version = self.plan.version if self.plan else self.versions.default
        return summarize_cluster_settings(self.form, version)

    @property
    def waiting(self) -> Blocker | None:
        if not self.discovery.is_waiting:
            return None
        return Blocker("store-choice", gettext("Waiting for the discovery store"))


def initial_form_data(params: QueryDict) -> QueryDict:
    """Return the form's initial values: a free name, three members and a host.

    Query parameters override them.
    """
    data = form_data_from_operation(params.get("from", ""))
    for name in params:
        data.setlist(name, params.getlist(name))
    for name, value in INITIAL_VALUES.items():
        data.setdefault(name, value)
    data.setdefault("name", queries.free_name("cluster"))
    data.setdefault("size", str(DEFAULT_SIZE))
    best = default_host()
    if best:
        data.setdefault("hosts", best)
    return data


def bind_form(
    data: QueryDict, candidates: Mapping[str, HostCandidate]
) -> tuple[ClusterForm, WhoConnects]:
    """Return the validated form, with the address that suits who connects."""
    hosts = [candidates[name] for name in data.getlist("hosts") if name in candidates]
    who = read_who_connects(data, hosts, network=data.get("network", "").strip())
    form = ClusterForm(who.fill_in(data))
    form.is_valid()
    form.add_problems(who.problems)
    return form, who


def evaluate_form(data: QueryDict) -> Proposal:
    """Validate the form data and preview its plan."""
    environment = queries.load_environment()
    chosen = tuple(data.getlist("hosts"))
    form, who = bind_form(data, environment.offers)
    request = form.to_request()
    chosen_hosts = [host for host in environment.hosts if host.name in chosen]
    proposal = Proposal(
        form=form,
        hosts=environment.hosts,
        chosen=chosen,
        versions=build_version_choices(chosen_hosts, request, environment.offers),
        discovery=build_discovery_section(
            request, data, [environment.offers[host.name] for host in chosen_hosts]
        ),
        candidates=environment.offers,
        who=who,
    )
    proposal.evaluate(request, environment)
    if proposal.plan:  # a default that changes is a changed plan, not an edit
        proposal.answers = request_digest(request)
    proposal.check = _find_check(proposal.plan, text_param(data, "check"))
    return proposal


def _find_check(plan: PlanPreview | None, check_id: str) -> CheckView | None:
    """Return the submitted check if it was made for this plan."""
    if plan is None or not check_id:
        return None
    try:
        return queries.check_for_plan(UUID(check_id), plan.fingerprint)
    except ValueError:
        return None
