"""Choose and order the operations that bring clusters to their definitions.

Each is validated by its own dry run, with the release and the options that the earlier
ones leave, and again when it starts.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from clusters.core.errors import (
    PanelError,
    Problem,
    SpecError,
    field_problem,
    warning_problem,
)
from clusters.core.etcd.fixed_flags import without_fixed
from clusters.core.etcd.options import option_problems
from clusters.core.etcd.releases import Version
from clusters.core.hosts.container_settings import SETTINGS, with_settings
from clusters.core.hosts.spread import spread_members
from clusters.core.members.client_impact import ClientImpact, removed_name_notes
from clusters.core.members.eligibility import new_host_problems
from clusters.core.provisioning.defaults import with_create_defaults
from clusters.core.provisioning.validation import version_problems
from clusters.core.provisioning.versions import resolve_version
from clusters.core.reconfiguration import upgrades
from clusters.core.reconfiguration.options import apply_option_changes
from clusters.core.rollouts.differences import (
    DEFAULT_SCHEDULE,
    FIXED,
    Differences,
    describe_spec,
    find_differences,
    is_spread,
    pair_settings,
    without_generated,
)
from clusters.core.rollouts.fields import PROTECTED, THRESHOLDS, WINDOW
from clusters.core.rollouts.file import Definition
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say
from clusters.core.tls.extra_names import normalize_server_names, server_name_problems
from clusters.models.operation import OperationKind
from clusters.queries.advisory import collect_advisory
from clusters.queries.backups.schedules import (
    LESS_PROTECTION,
    preview_schedule,
    schedule_problems,
)
from clusters.queries.hosts.candidates import host_candidates
from clusters.queries.maintenance import disk_warnings
from clusters.queries.members.changes import member_change
from clusters.queries.provisioning.previews import preview_cluster, request_warnings
from clusters.queries.rollouts.changes import (
    AutoDefragment,
    Change,
    Create,
    MemberOperation,
    Protection,
    Schedule,
    ServerNames,
    Window,
)
from clusters.queries.rollouts.definitions import (
    Stored,
    find_unfinished,
    load_definitions,
)
from clusters.queries.texts import translate
from clusters.queries.waiting_rollouts import ROLLOUT_STOPS

SHRINKS, NOBODY_MOVES = "shrinks", "nobody_moves"
SHRINKING = say("Shrinking removes members, and the cluster survives fewer failures.")
_NEW_SETTINGS = {
    "snapshots": DEFAULT_SCHEDULE,
    THRESHOLDS: {},
    WINDOW: None,
    PROTECTED: False,
}


@dataclass(kw_only=True, slots=True)
class ClusterPlan:
    """What one cluster needs. `notes` name other effects, as on its clients."""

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


def _plan_create(
    plan: ClusterPlan, wanted: Definition, ports: dict[tuple[str, int], str]
) -> None:
    """`ports` has the new cluster that asks for each host and port.

    The defaults are stored with the change, so they hold for no other cluster.
    """
    is_asked, wanted = wanted.get("auto_defragment"), with_create_defaults(wanted)
    fields = {n: value for n, value in wanted.items() if n not in _NEW_SETTINGS}
    plan.changes.append(create := Create(fields))
    _plan_new_settings(plan, wanted)
    warnings = request_warnings(create.to_request(()))
    plan.problems += warnings
    with collect_advisory():  # the plan reports them, with the cluster's name
        found = preview_cluster(create.to_request([each.code for each in warnings]))
    plan.differences = _describe_new(found.spec, wanted)
    if is_asked:
        plan.problems += disk_warnings(found.spec, is_advisory=True)
    chosen = {*fields.get("client_ports", ()), *fields.get("peer_ports", ())}
    for member in found.spec.members:
        for port in chosen & {member.client_port, member.peer_port}:
            if (other := ports.setdefault((member.host, port), plan.name)) != plan.name:
                text = say(
                    "The file gives port {port} to {name} too.", port=port, name=other
                )
                field_name = (
                    "peer_ports" if port == member.peer_port else "client_ports"
                )
                plan.problems.append(field_problem(field_name, "port_in_use", text))


def _plan_new_settings(plan: ClusterPlan, wanted: Definition) -> None:
    """Add the changes for what the create request cannot set."""
    if wanted.get(PROTECTED):
        plan.changes.append(Protection(enabled=True))
    if schedule := wanted.get("snapshots"):
        plan.changes.append(Schedule(schedule))
        plan.problems += schedule_problems(schedule)
        if schedule.get("hours", 1) is None:
            text = say("The new cluster has no scheduled snapshots.")
            plan.problems.append(warning_problem("hours", LESS_PROTECTION, text))
    if wanted.get(THRESHOLDS) and wanted.get("auto_defragment"):
        plan.changes.append(AutoDefragment(enabled=True, **wanted[THRESHOLDS]))
    if wanted.get(WINDOW):
        plan.changes.append(Window(wanted[WINDOW]))


def _describe_new(spec: ClusterSpec, wanted: Definition) -> Differences:
    """Return the settings that a new cluster gets, its defaults included."""
    settings = pair_settings(_NEW_SETTINGS | {"auto_defragment": False}, wanted)
    found = without_generated(spec, describe_spec(spec))
    found = {name: value for name, value in found.items() if value and name != "name"}
    found |= {n: new for n, old, new in settings if new or new != old}
    return {name: (None, value) for name, value in found.items()}


def _threshold_problems(wanted: Definition, *, is_on: bool) -> Iterator[Problem]:
    """`auto_defragment: false` may override shared thresholds; omitting it may not."""
    if wanted.get(THRESHOLDS) and not is_on and "auto_defragment" not in wanted:
        text = say("Thresholds need auto_defragment: true.")
        yield field_problem(THRESHOLDS, "invalid", text)


class _Planner:
    """Plans one cluster that exists."""

    def __init__(self, plan: ClusterPlan, stored: Stored, wanted: Definition) -> None:
        self._plan, self._stored, self._wanted = plan, stored, wanted
        self._spec, self._has_new_endpoints = stored.spec, False
        if "options" in wanted:
            has_tls = wanted.get("tls", stored.spec.tls.has_certificates)
            options = without_fixed(wanted["options"], has_tls=has_tls)
            self._wanted = wanted | {"options": options}

    def run(self, *, is_exact: bool) -> None:
        self._plan_protection()
        if self._wanted.keys() == {"name", PROTECTED}:  # any cluster has this setting
            return None
        if not self._stored.cluster.is_managed or self._spec.is_store:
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
        if "bind_address" in found:  # after a move, whose machine may have the address
            address = found["bind_address"][1]
            self._add(MemberOperation(OperationKind.BIND, bind_address=address))
        return self._plan_tls()

    def _plan_protection(self) -> None:
        is_on = self._stored.cluster.is_protected
        if self._wanted.get(PROTECTED, is_on) != is_on:
            self._plan.differences[PROTECTED] = is_on, not is_on
            self._plan.changes.append(Protection(enabled=not is_on))

    def _plan_settings(self) -> None:
        plan, wanted, current = self._plan, self._wanted, self._stored.definition
        differing = {name.partition(".")[0] for name in plan.differences}
        if "snapshots" in differing:
            plan.changes.append(Schedule(wanted["snapshots"]))
            found = preview_schedule(plan.name, wanted["snapshots"]).problems
            plan.problems += [each for each in found if each.code != ROLLOUT_STOPS]
        plan.problems += _threshold_problems(wanted, is_on=current["auto_defragment"])
        if differing & {"auto_defragment", THRESHOLDS}:
            is_on = wanted.get("auto_defragment", True)
            plan.changes.append(AutoDefragment(is_on, **wanted.get(THRESHOLDS, {})))
            rule = getattr(self._stored.cluster, "auto_defragmentation", None)
            if is_on and not (rule and rule.accepts_unknown_disk):
                plan.problems += disk_warnings(self._spec, is_advisory=bool(rule))
        if WINDOW in differing:
            plan.changes.append(Window(wanted[WINDOW]))

    def _plan_software(self) -> None:
        """Change options first, unless only the new release knows them."""
        hops, options = self._find_hops(), self._select("options")
        names = [n for n in SETTINGS if n in self._plan.differences]
        container = {
            n: self._wanted[n]
            for n in names
            if not (hops and n == "image" and self._wanted[n])
        }
        configure = MemberOperation(OperationKind.CONFIGURE, options, container)
        target = apply_option_changes(self._spec.options, options)
        is_late = hops and any(
            option_problems(target, Version.parse(self._spec.version))
        )
        if (options or container) and not is_late:
            self._add(configure)
            self._spec = with_settings(replace(self._spec, options=target), container)
        for version in hops:
            image = self._wanted.get("image", "") if version == hops[-1] else ""
            older = list(upgrades.older_patch_warnings(self._spec.version, version))
            kind = OperationKind.DOWNGRADE if older else OperationKind.UPGRADE
            self._plan.problems += older
            self._add(MemberOperation(kind, version=version, image=image))
            self._spec = upgrades.with_version(self._spec, version, image)
        if is_late:
            self._add(configure)
        if hops:  # the releases may differ from what was written, and retag the image
            self._plan.differences["version"] = self._stored.spec.version, hops[-1]
            if self._spec.image != self._stored.spec.image:
                self._plan.differences["image"] = (
                    self._stored.spec.image,
                    self._spec.image,
                )

    def _find_hops(self) -> list[str]:
        if "version" not in self._plan.differences:
            return []
        goal = self._resolve(self._plan.differences["version"][1])
        current, target = Version.parse(self._spec.version), Version.parse(goal)
        if errors := [p for p in version_problems(goal) if not p.can_accept]:
            raise SpecError(errors)
        if (
            current is None
            or target is None
            or target.major_minor < current.major_minor
        ):
            text = say(
                "etcd {version} is older than {now}. Request a downgrade instead.",
                version=goal,
                now=self._spec.version,
            )
            self._refuse("version", "version_older", text)
            return []
        hops = [hop.version for hop in upgrades.find_upgrade_path(current, target)]
        if self._spec.capabilities.images:
            return hops
        return upgrades.without_missing_patch(current, hops, self._get_hosts())

    def _plan_members(self) -> None:
        size, hosts = (
            self._wanted.get("size", self._spec.size),
            self._wanted.get("hosts", []),
        )
        needs_move = hosts and not is_spread(self._spec, hosts, size)
        if size != self._spec.size:
            targets = self._choose_hosts(size - self._spec.size, hosts)
            needs_move = needs_move or (hosts and not targets)
            self._add(MemberOperation(OperationKind.RESIZE, size=size, hosts=targets))
        if size < self._spec.size:
            self._plan.problems.append(
                Problem(field="size", code=SHRINKS, text=SHRINKING, can_accept=True)
            )
        if needs_move:
            move = MemberOperation(OperationKind.MOVE, hosts=hosts)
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
            self._add(MemberOperation(OperationKind.ENABLE_TLS))
        elif "tls" in self._plan.differences:
            self._refuse("tls", "cannot_change", say("A file cannot turn TLS off."))
        if "server_names" in self._plan.differences:
            names = self._plan.differences["server_names"][1]
            self._plan.changes.append(ServerNames(names))
            self._plan.problems += server_name_problems(names)
            renamed = replace(self._spec, server_names=normalize_server_names(names))
            self._add_notes(removed_name_notes(self._spec, renamed))
            if not has_tls:
                text = say("{name} has no TLS. Enable it first.", name=self._plan.name)
                self._refuse("server_names", "tls_not_enabled", text)

    def _add(self, change: MemberOperation, unless: Sequence[str] = ()) -> bool:
        """Add a change and its problems; return whether `unless` left one out."""
        found = member_change(self._plan.name, change.to_request(), spec=self._spec)
        self._plan.changes.append(change)
        self._plan.problems += [p for p in found.problems if p.code not in unless]
        self._plan.notes += found.bind_change.lines if found.bind_change else ()
        self._add_impact(found.impact)
        if found.leaving:
            text = say("These members leave: {names}.", names=", ".join(found.leaving))
            self._plan.notes.append(translate(text))
        return any(each.code in unless for each in found.problems)

    def _add_impact(self, impact: ClientImpact) -> None:
        """Later changes are previewed with today's members, so they list no URLs."""
        lines = impact.endpoint_lines
        if lines and self._has_new_endpoints:
            lines = (
                say(
                    "The endpoints then change again. Read them later ({command}).",
                    command=f"etcdpanel cluster show {self._plan.name}",
                ),
            )
        self._has_new_endpoints |= bool(lines)
        self._add_notes((*impact.instructions, *lines))

    def _add_notes(self, notes: Iterable[Text]) -> None:
        new = map(translate, notes)
        self._plan.notes[:] = dict.fromkeys((*self._plan.notes, *new))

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
