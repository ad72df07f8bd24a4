"""Choose and order the operations that bring clusters to their definitions.

Each is validated by its own dry run, as far as the cluster's present state allows, and
again when it starts.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any

from clusters.core.errors import PanelError, Problem, SpecError, field_problem
from clusters.core.etcd.options import option_problems
from clusters.core.etcd.releases import Version
from clusters.core.health.issue import IssueCode
from clusters.core.hosts.container_settings import SETTINGS
from clusters.core.hosts.spread import spread_members
from clusters.core.members.eligibility import new_host_problems
from clusters.core.provisioning.validation import version_problems
from clusters.core.provisioning.versions import resolve_version
from clusters.core.reconfiguration import upgrades
from clusters.core.reconfiguration.options import apply_option_changes
from clusters.core.request import ClusterRequest
from clusters.core.rollouts.differences import (
    FIXED,
    Differences,
    find_differences,
    is_spread,
)
from clusters.core.rollouts.file import Definition
from clusters.core.text import Text, say
from clusters.core.tls.extra_names import server_name_problems
from clusters.models.operation import OperationKind
from clusters.queries.backups.schedules import preview_schedule, schedule_problems
from clusters.queries.cluster_rows import observed_facts
from clusters.queries.hosts.candidates import host_candidates
from clusters.queries.maintenance import disk_warnings
from clusters.queries.members.change_requests import ChangeRequest
from clusters.queries.members.changes import member_change
from clusters.queries.provisioning.previews import preview_cluster, request_warnings
from clusters.queries.rollouts.definitions import (
    Stored,
    find_unfinished,
    load_definitions,
)

SHRINKS, NOBODY_MOVES = "shrinks", "nobody_moves"
# The kinds of changes that are no operation
SCHEDULE, SERVER_NAMES, AUTO_DEFRAGMENT = "schedule", "server_names", "auto_defragment"
CHECK_HEALTH = "check_health"

# The `kind`, and the arguments of its action
Change = dict[str, Any]


@dataclass(kw_only=True, slots=True)
class ClusterPlan:
    """What one cluster needs. `notes` say what its clients must do afterwards."""

    name: str
    stored: Stored | None = None
    differences: Differences = field(default_factory=dict)
    changes: list[Change] = field(default_factory=list)
    problems: list[Problem] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


def plan_definitions(
    definitions: Sequence[Definition], *, creates: bool = True
) -> list[ClusterPlan]:
    """Plan each cluster. Without `creates`, a minor version means its newest patch."""
    existing = load_definitions([each["name"] for each in definitions])
    plans = [
        ClusterPlan(name=d["name"], stored=existing.get(d["name"])) for d in definitions
    ]
    unfinished, ports = find_unfinished(list(existing)), dict[tuple[str, int], str]()
    for plan, wanted in zip(plans, definitions, strict=True):
        try:
            if plan.name in unfinished:
                text = say(
                    "{name} is being deleted, or its creation has not succeeded.",
                    name=plan.name,
                )
                plan.problems.append(field_problem("name", "cluster_unfinished", text))
            elif plan.stored is not None:
                _Planner(plan, plan.stored, wanted).run(is_exact=not creates)
            elif creates:
                _plan_create(plan, wanted, ports)
            else:
                text = say("There is no cluster named {name}.", name=plan.name[:60])
                plan.problems.append(field_problem("name", "no_such_cluster", text))
        except SpecError as error:
            plan.problems += error.problems
        except PanelError as error:
            plan.problems.append(field_problem("name", error.code, error.text))
    return plans


def describe_wait(name: str, opens_at: datetime) -> Text:
    return say(
        "The maintenance window of {name} opens at {when} UTC.",
        name=name,
        when=f"{opens_at:%Y-%m-%d %H:%M}",
    )


def to_create_request(
    fields: Mapping[str, Any], accept: Iterable[str]
) -> ClusterRequest:
    given = {name: value for name, value in fields.items() if value or name == "size"}
    for name in ("options", "labels"):
        given[name] = {k: v for k, v in given.get(name, {}).items() if v is not None}
    return ClusterRequest.from_json(given | {"accept": accept})


def to_change_request(change: Change) -> ChangeRequest:
    given = {
        "kind": OperationKind(change["kind"]),
        "hosts": tuple(change.get("hosts", ())),
    }
    return ChangeRequest(**change | given)


def _plan_create(
    plan: ClusterPlan, wanted: Definition, ports: dict[tuple[str, int], str]
) -> None:
    """`ports` has the new cluster that asks for each host and port."""
    fields = {name: value for name, value in wanted.items() if name != "snapshots"}
    plan.changes.append({"kind": OperationKind.CREATE, "request": fields})
    if schedule := wanted.get("snapshots"):
        plan.changes.append({"kind": SCHEDULE, "values": schedule})
        plan.problems += schedule_problems(schedule)
    warnings = request_warnings(to_create_request(fields, ()))
    plan.problems += warnings
    found = preview_cluster(to_create_request(fields, [each.code for each in warnings]))
    chosen = {*fields.get("client_ports", ()), *fields.get("peer_ports", ())}
    for member in found.spec.members:
        for port in chosen & {member.client_port, member.peer_port}:
            if (other := ports.setdefault((member.host, port), plan.name)) != plan.name:
                text = say(
                    "The file gives port {port} to {name} too.", port=port, name=other
                )
                plan.problems.append(field_problem("client_ports", "port_in_use", text))


class _Planner:
    """Plans one cluster that exists."""

    def __init__(self, plan: ClusterPlan, stored: Stored, wanted: Definition) -> None:
        self._plan, self._stored, self._wanted = plan, stored, wanted
        self._spec = stored.spec

    def run(self, *, is_exact: bool) -> None:
        if not self._stored.cluster.is_managed or self._spec.serves:
            text = say("An external cluster or a discovery store is not changed here.")
            return self._refuse("name", "cluster_not_managed", text)
        if is_exact:
            self._wanted = self._wanted | {
                "version": self._resolve(self._wanted["version"])
            }
        found = find_differences(self._spec, self._stored.definition, self._wanted)
        self._plan.differences = found
        for name in (each for each in found if each.partition(".")[0] in FIXED):
            text = say(
                "No operation can change {name} of a running cluster. Restore its "
                "value, or leave it out.",
                name=name,
            )
            self._refuse(name, "cannot_change", text)
        # The schedule first, so that its backups cover the rest. TLS last: it ends with
        # work for the clients.
        self._plan_settings()
        self._plan_software()
        self._plan_members()
        return self._plan_tls()

    def _plan_settings(self) -> None:
        if self._select("snapshots"):
            current = self._stored.definition["snapshots"]
            values = {"hours": current["hours"] or 1} | self._wanted["snapshots"]
            self._plan.changes.append({"kind": SCHEDULE, "values": values})
            self._plan.problems += preview_schedule(self._plan.name, values).problems
        if AUTO_DEFRAGMENT in self._plan.differences:
            enabled = self._wanted[AUTO_DEFRAGMENT]
            self._plan.changes.append({"kind": AUTO_DEFRAGMENT, "enabled": enabled})
            self._plan.problems += (
                disk_warnings(self._stored.cluster) if enabled else ()
            )

    def _plan_software(self) -> None:
        """Change options first, unless only the new release knows them."""
        hops, options = self._find_hops(), self._select("options")
        names = [n for n in SETTINGS if n in self._plan.differences]
        container = {
            n: self._wanted[n]
            for n in names
            if not (hops and n == "image" and self._wanted[n])
        }
        configure = {
            "kind": OperationKind.CONFIGURE,
            "options": options,
            "container": container,
        }
        target = apply_option_changes(self._spec.options, options)
        too_new = [*option_problems(target, Version.parse(self._spec.version))]
        is_late = hops and too_new
        if (options or container) and not is_late:
            self._add(configure)
            self._spec = replace(self._spec, options=target)
        self._plan_upgrades(hops)
        if is_late:
            self._add(configure, unless=[each.code for each in too_new])
            self._plan.problems += option_problems(target, Version.parse(hops[-1]))

    def _find_hops(self) -> list[str]:
        if "version" not in self._plan.differences:
            return []
        goal = self._resolve(self._plan.differences["version"][1])
        current, target = Version.parse(self._spec.version), Version.parse(goal)
        if errors := [p for p in version_problems(goal) if not p.can_accept]:
            raise SpecError(errors)
        if current is None or target is None or target < current:
            text = say(
                "etcd {version} is older than {now}. Request a downgrade instead.",
                version=goal,
                now=self._spec.version,
            )
            self._refuse("version", "version_older", text)
            return []
        return [hop.version for hop in upgrades.find_upgrade_path(current, target)]

    def _plan_upgrades(self, hops: Sequence[str]) -> None:
        spec = self._spec
        for version in hops:
            image = self._wanted.get("image", "") if version == hops[-1] else ""
            change = {"kind": OperationKind.UPGRADE, "version": version, "image": image}
            if spec == self._stored.spec:
                self._add(change)
            else:  # the dry run knows only the present release and options
                self._plan.changes.append(change)
                self._plan.problems += upgrades.upgrade_problems(
                    spec, version, image, ()
                )
                self._plan.problems += upgrades.host_release_problems(
                    () if spec.capabilities.images else self._get_hosts(), version
                )
                notes = observed_facts(self._stored.cluster).get("notes", ())
                if {n["code"] for n in notes} & {
                    IssueCode.AUTH_ON,
                    IssueCode.LOGGED_IN,
                }:
                    self._plan.problems += upgrades.authentication_problems(
                        spec.version, version
                    )
            spec = upgrades.with_version(spec, version, image)

    def _plan_members(self) -> None:
        size, hosts = (
            self._wanted.get("size", self._spec.size),
            self._wanted.get("hosts", []),
        )
        needs_move = hosts and not is_spread(self._spec, hosts, size)
        if size != self._spec.size:
            targets = self._choose_hosts(size - self._spec.size, hosts)
            needs_move = needs_move or (hosts and not targets)
            self._add({"kind": OperationKind.RESIZE, "size": size, "hosts": targets})
        if size < self._spec.size:
            text = say(
                "Shrinking removes members, and the cluster survives fewer failures."
            )
            self._plan.problems.append(
                Problem(field="size", code=SHRINKS, text=text, can_accept=True)
            )
        if needs_move:
            move = {"kind": OperationKind.MOVE, "hosts": hosts}
            is_in_place = self._add(move, unless=[NOBODY_MOVES])
            if is_in_place and size == self._spec.size:  # zones leave a host unused
                self._plan.changes.pop()
                del self._plan.differences["hosts"]

    def _choose_hosts(self, count: int, hosts: Sequence[str]) -> list[str]:
        """Return each new member's host; none if they must join first, then move."""
        candidates, occupied = host_candidates(), [m.host for m in self._spec.peers]
        chosen = spread_members(count if hosts else 0, hosts, candidates, occupied)
        is_refused = any(
            any(new_host_problems(self._spec, host, candidates)) for host in chosen
        )
        return [] if is_refused else list(chosen)

    def _plan_tls(self) -> None:
        has_tls = self._wanted.get("tls", self._stored.definition["tls"])
        if "tls" in self._plan.differences and has_tls:
            self._add({"kind": OperationKind.ENABLE_TLS})
        elif "tls" in self._plan.differences:
            self._refuse("tls", "cannot_change", say("A file cannot turn TLS off."))
        if SERVER_NAMES in self._plan.differences:
            names = self._plan.differences[SERVER_NAMES][1]
            self._plan.changes.append({"kind": SERVER_NAMES, "names": names})
            self._plan.problems += server_name_problems(names)
            if not has_tls:
                text = say("{name} has no TLS. Enable it first.", name=self._plan.name)
                self._refuse(SERVER_NAMES, "tls_not_enabled", text)

    def _add(self, change: Change, unless: Sequence[str] = ()) -> bool:
        """Add a change and its problems; return whether `unless` left one out."""
        found = member_change(self._plan.name, to_change_request(change))
        self._plan.changes.append(change)
        self._plan.problems += [p for p in found.problems if p.code not in unless]
        self._plan.notes += found.client_notes
        return any(each.code in unless for each in found.problems)

    def _select(self, group: str) -> dict[str, Any]:
        """Return the wanted values of a nested field that differ."""
        given: Iterator[tuple[str, Any]] = self._wanted.get(group, {}).items()
        return {n: v for n, v in given if f"{group}.{n}" in self._plan.differences}

    def _resolve(self, version: str) -> str:
        image = self._wanted.get("image", "")
        return resolve_version(
            version, self._get_hosts(), image=image, running=self._spec.version
        )

    def _get_hosts(self) -> list[Any]:
        candidates = host_candidates()
        return [candidates[host] for host in self._spec.hosts]

    def _refuse(self, name: str, code: str, text: Text) -> None:
        self._plan.problems.append(field_problem(name, code, text))
