"""The steps that repair an external cluster, from its last health check."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain
from typing import Any

from clusters.core.backups.choice import Choice, list_newest
from clusters.core.errors import SpecError, field_error
from clusters.core.external.incidents import (
    Incident,
    IncidentKind,
    damaged_names,
    describe_cure,
    find_conflict,
    find_incident,
    is_voter_down,
    warn_of_serving,
)
from clusters.core.external.members import ExternalMember, member_specs, with_former
from clusters.core.external.snapshots import OPENSHIFT, recorded_members
from clusters.core.health.divergence import COMPARE_FIRST
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import ClusterState, MemberStatus
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.repair.manual_steps import digest
from clusters.core.repair.procedures import (
    Procedure,
    compare_members,
    replace_member,
    restore_quorum,
)
from clusters.core.repair.repair_backups import KnownData
from clusters.core.repair.repair_source import RepairSource
from clusters.core.repair.restore_targets import RestoreTarget
from clusters.core.text import Text, say
from clusters.models import Cluster, Snapshot
from clusters.models.backups.history import load_history
from clusters.queries.backups.replacement import RestoredData
from clusters.queries.backups.restore_commands import (
    RestoreStepView,
    find_application,
    step_views,
)
from clusters.queries.backups.stored_data import chosen_data_warnings
from clusters.queries.cluster_rows import observed_facts
from clusters.queries.external.connection_choices import require_connection
from clusters.queries.health.summaries import IS_FRESH, get_health_summary
from clusters.queries.texts import translate

# The number of snapshots that are searched for former members.
_RECENT_SNAPSHOTS = 100


@dataclass(frozen=True, kw_only=True, slots=True)
class RepairCommandsView:
    """The steps for an incident. Without one, the `notes` say why there are none."""

    cluster: str
    incident: str
    title: str
    summary: str
    command: str
    member: str
    installer: str
    data_dir: str
    notes: tuple[str, ...]
    steps: tuple[RestoreStepView, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class IncidentSummary:
    """Who is down, and the likeliest cure. `key` changes when the incident does."""

    text: str
    key: str


def repair_commands(
    name: str,
    *,
    installer: str = "",
    data_dir: str = "",
    members: Sequence[str] = (),
    keep: str = "",
) -> RepairCommandsView:
    """Return the steps; raise ConflictError for a managed cluster, or SpecError."""
    return RepairPlanner(name).build(installer, data_dir, members, keep)


class RepairPlanner:
    """Reads an external cluster once. It `serves` if it was seen to have a quorum."""

    def __init__(self, name: str) -> None:
        self._connection = require_connection(name)
        rows = Cluster.objects.select_related("observation", "external")
        self._cluster = rows.annotate(is_fresh=IS_FRESH).get(name=name)
        self._facts = observed_facts(self._cluster)
        self._checked = self._facts.get("members", {})
        self._state = get_health_summary(self._cluster, None).state
        self._conflict = find_conflict(self._state, self._facts)
        issues: list[Mapping[str, Any]] = [*self._facts.get("notes", ()), self._facts]
        # A summary without a quorum has a note's code, but not its texts.
        self._differs = next(
            (one for one in issues if one.get("code") == IssueCode.DIFFERS), None
        )
        self._snapshots = Snapshot.objects.filter(
            cluster_uuid=str(self._cluster.pk), deleted_at=None
        )
        is_up = self._state in {ClusterState.HEALTHY, ClusterState.DEGRADED}
        self.serves = is_up and bool(self._facts.get("serving"))

    @property
    def choices(self) -> list[str]:
        """Return the names that `members` may have."""
        return [
            n
            for n, m in self._members.items()
            if self.serves or (m.name and not m.is_learner)
        ]

    @cached_property
    def _members(self) -> dict[str, ExternalMember]:
        """The members by name; with a quorum, also those that a repair has left out."""
        members = self._cluster.external.members
        if self.serves:
            rows = self._snapshots.order_by("-taken_at")[:_RECENT_SNAPSHOTS]
            stored = rows.values_list("manifest__external", flat=True)
            former = (m for one in stored for m in recorded_members(one or {}))
            members = with_former(members, former)
        named = {s.name: m for s, m in zip(member_specs(members), members, strict=True)}
        # Without a record of a missing voter, its endpoint stands for its machine.
        urls = {url for one in members for url in (one.endpoint, *one.client_urls)}
        spare = self._facts.get("left_out", ()) if self._lacks_voters else ()
        return named | {
            url: ExternalMember(id="", name="", endpoint=url)
            for url in spare
            if url not in urls and all(one.name for one in members)
        }

    @property
    def _lacks_voters(self) -> bool:
        voters = self._facts.get("voters", ())
        return self.serves and 0 < len(voters) < self._facts.get("expected_size", 0)

    def summarize(self, members: Sequence[str], keep: str = "") -> IncidentSummary:
        """Describe the incident without building steps; ignore an invalid choice."""
        incident = self._find_conflict(()) or self._choose(())
        with suppress(SpecError):
            incident = self._find_incident(members, keep and self._find_name(keep))
        down = sorted(key for key, one in self._checked.items() if is_voter_down(one))
        return IncidentSummary(
            text=self._describe(incident),
            key=digest(incident, down, bool(self._differs)),
        )

    def build(
        self, installer: str, data_dir: str, members: Sequence[str], keep: str = ""
    ) -> RepairCommandsView:
        target = RestoreTarget.parse(installer, data_dir)
        conflict = self._find_conflict(members)
        incident = self._find_incident(members, keep)
        if keep:
            source = self._read_all_members()
            plan = restore_quorum(source, target, members, keep)
        elif incident is None:
            plan = self._without_incident()
        elif conflict:
            plan = self._for_conflict(target)
        elif incident.member:
            plan = self._for_member(incident, target)
        else:
            plan = self._for_quorum(target, members)
        notes = tuple(plan.notes)
        if incident and not (conflict or keep):
            notes = (*self._name_other_members(incident), *notes)
        if self._differs:
            notes = (Text.from_json(self._differs["what"]), COMPARE_FIRST, *notes)
        return RepairCommandsView(
            cluster=self._cluster.name,
            incident=incident.kind.value if incident else "",
            title=translate(incident.title) if incident else "",
            summary=self._describe(incident),
            command=plan.command,
            member=incident.member if incident else "",
            installer=target.installer,
            data_dir=target.data_dir,
            notes=tuple(map(translate, notes)),
            steps=step_views(plan.steps),
        )

    def _describe(self, incident: Incident | None) -> str:
        return translate(describe_cure(incident, self._facts)) if incident else ""

    def _find_conflict(self, members: Sequence[str]) -> Incident | None:
        if self._differs and self.serves and not members:
            return self._conflict or Incident(IncidentKind.DATA_DIFFERS)
        return self._conflict

    def _find_incident(self, members: Sequence[str], keep: str) -> Incident | None:
        if keep:
            return Incident(IncidentKind.DATA_CHOSEN, keep)
        return self._find_conflict(members) or self._choose(members)

    def _name_other_members(self, incident: Incident) -> Iterator[Text]:
        if ids := self._facts.get("given_up"):
            yield say(
                "Keep etcd off on {names} until a step adds it again: it last ran "
                "there with other data than this cluster's.",
                names=", ".join(self._checked[key]["name"] for key in ids),
            )
        down = {one["name"] for one in self._checked.values() if is_voter_down(one)}
        if incident.member and (others := down - {incident.member}):
            yield say(
                "Also down: {names}. Choose each (--member) for its own steps. Restart "
                "or remove all of them before you add a member.",
                names=", ".join(sorted(others)),
            )

    def _choose(self, wanted: Sequence[str]) -> Incident | None:
        if self.serves and wanted:
            first, *others = {self._find_name(one) for one in wanted}
            if others:
                text = say("The cluster has a quorum: repair one member at a time.")
                raise field_error("member", "invalid", text)
            return self._incident_of(first)
        if (found := find_incident(self._state, self._facts)) or not self.serves:
            return found
        unfinished = (
            name
            for name, one in self._members.items()
            if (one.is_learner if one.id in self._checked else name in self._left_out)
        )
        former = (n for n, one in self._members.items() if one.id not in self._checked)
        missing = chain(unfinished, former if self._lacks_voters else ())
        return next(map(self._incident_of, missing), None)

    @cached_property
    def _left_out(self) -> dict[str, ExternalMember]:
        """The former members that still have an endpoint."""
        used = {one.endpoint for one in self._members.values()}
        spare = set(self._connection.endpoints) - used
        former = ((n, m) for n, m in self._members.items() if m.id not in self._checked)
        return {n: m for n, m in former if not m.id or spare & {*m.client_urls}}

    def _find_name(self, wanted: str) -> str:
        for name, member in self._members.items():
            if wanted == name or (member.id and wanted.lower() == member.id):
                return name
        text = say("Choose one of: {names}.", names=", ".join(self._members))
        raise field_error("member", "invalid", text)

    def _incident_of(self, name: str) -> Incident:
        member = self._members[name]
        checked, kind = self._checked.get(member.id), IncidentKind.MEMBER_DAMAGED
        if checked is None or member.is_learner:
            kind = IncidentKind.NOT_JOINED
        elif not checked["serves"]:
            kind = IncidentKind.MEMBER_DOWN
        return Incident(kind, name, member.id)

    def _without_incident(self) -> Procedure:
        if self._lacks_voters:
            unknown = say(
                "The panel does not know the machine of the missing member. Add its "
                "endpoint with “etcdpanel cluster set-connection {name}”, and get "
                "these steps again.",
                name=self._cluster.name,
            )
            return Procedure((unknown,))
        text = say(
            "The last health check shows nothing that these commands repair. For the "
            "next step, see the cluster's page or “etcdpanel cluster show {name}”.",
            name=self._cluster.name,
        )
        choose = say(
            "To rebuild a member or to add a former one again, choose it (--member): "
            "{names}.",
            names=", ".join(self.choices),
        )
        return Procedure((text, choose) if self.serves else (text,))

    def _for_conflict(self, target: RestoreTarget) -> Procedure:
        plan = compare_members(self._read_all_members(), target)
        told = (
            (self._facts.get("what"), self._facts.get("do")) if self._conflict else ()
        )
        return plan._replace(notes=(*map(Text.from_json, told), *plan.notes))

    def _read_all_members(self) -> RepairSource:
        return replace(
            self._read_source(), members=[m for m in self._members.values() if m.id]
        )

    def _for_member(self, incident: Incident, target: RestoreTarget) -> Procedure:
        ids = {*self._checked, incident.member_id}
        members = [one for one in self._members.values() if one.id and one.id in ids]
        source = replace(self._read_source(), members=members)
        if not (is_listed := incident.member_id in self._checked):
            chosen = {incident.member: self._members[incident.member]}
            source = replace(source, left_out=self._left_out | chosen)
        wanted = incident.member_id or incident.member
        plan = replace_member(source, target, wanted, is_listed=is_listed)
        notes = list(plan.notes)
        if incident.kind == IncidentKind.NOT_JOINED:
            notes.append(
                say("Then show these steps again for any other missing member.")
            )
        damaged = damaged_names(self._facts)
        if incident.kind == IncidentKind.MEMBER_DAMAGED and damaged:
            text = say(
                "The data of {names} differs from that of the other members.",
                names=", ".join(sorted(damaged)),
            )
            notes.insert(0, text)
        if (
            incident.kind == IncidentKind.MEMBER_DAMAGED
            and incident.member not in damaged
        ):
            notes.insert(0, warn_of_serving(incident.member))
        return plan._replace(notes=tuple(notes))

    def _for_quorum(self, target: RestoreTarget, chosen: Sequence[str]) -> Procedure:
        source = self._read_source()
        newest = list_newest(load_history(str(self._cluster.pk)))
        # After a reset that nobody accepted, this includes the data from before it.
        backup = max(newest, key=lambda one: one.revision, default=None)
        row = self._find_snapshot(backup) if backup else None
        known = KnownData(
            cluster=source.cluster,
            survivors={
                self._checked[k]["name"]: n
                for k, n in source.answering.items()
                if k not in {*source.damaged, *source.given_up}
            },
            backup=backup,
            snapshot_id=str(row.pk) if row else "",
            reached=RevisionWatermark.from_facts(self._facts),
            has_password=self._connection.has_password,
        )
        # Revisions of a replaced history say nothing about what is newer.
        if (
            backup
            and backup.is_replaced
            and source.answering
            and not known.reached.went_back
        ):
            known = replace(known, backup=None, snapshot_id="")
        elif backup:
            source = replace(
                source,
                backup_id=known.snapshot_id,
                backup_revision=backup.revision,
                highest_revision=max(source.highest_revision, backup.revision),
            )
        plan = restore_quorum(source, target, chosen)
        if source.application == OPENSHIFT:
            return plan
        check, *rest = plan.steps
        data = RestoredData.of(row if known.backup else None)
        warnings = (p.text for p in chosen_data_warnings(str(self._cluster.pk), data))
        notes = (*warnings, *known.notes(), *plan.notes)
        return plan._replace(notes=notes, steps=(check, *known.steps(), *rest))

    def _find_snapshot(self, backup: Choice) -> Snapshot | None:
        """Return the backup's snapshot. One from the change log must be verified."""
        if backup.source and not backup.uses_log:
            return self._snapshots.filter(key=backup.source.key).first()
        rows = self._snapshots.filter(revision=backup.revision).verified()
        written = (row for row in rows if row.is_point_in_time)
        return next(
            (r for r in written if r.manifest["cluster_id"] == backup.etcd_id), None
        )

    def _read_source(self) -> RepairSource:
        cluster, damaged = self._cluster, damaged_names(self._facts)
        return RepairSource(
            members=cluster.external.members,
            answering={
                key: one.get("revision", 0)
                for key, one in self._checked.items()
                if one["status"] == MemberStatus.STARTED
            },
            endpoints=self._connection.endpoints,
            version=cluster.version,
            highest_revision=RevisionWatermark.from_facts(self._facts).highest_revision,
            application=find_application(str(cluster.pk), cluster),
            cluster=cluster.name,
            connection=self._connection.etcdctl.removeprefix("etcdctl "),
            damaged=[k for k, one in self._checked.items() if one["name"] in damaged],
            has_different_data=self._differs is not None,
            is_full=any(
                "NOSPACE" in m.get("alarms", ()) for m in self._checked.values()
            ),
            given_up=self._facts.get("given_up", ()),
            down=[key for key, one in self._checked.items() if is_voter_down(one)],
            left_out=self._left_out,
        )
