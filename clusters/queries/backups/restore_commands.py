"""The commands that restore a snapshot in place on an external cluster."""

import uuid
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime

from django.db.models import Max
from django.urls import reverse

from clusters.core.backups.manifest import Manifest
from clusters.core.backups.named_snapshot import find_last_before_loss
from clusters.core.errors import ConflictError
from clusters.core.external.client_command import external_etcdctl
from clusters.core.external.incidents import is_voter_down, repair_command
from clusters.core.external.members import member_specs
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.snapshots import (
    KUBERNETES,
    OPENSHIFT,
    detect_application,
    is_behind_proxy,
    recorded_members,
)
from clusters.core.health.status import MemberStatus
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.repair.manual_steps import ManualStep, Script
from clusters.core.repair.restore_commands import (
    ManualRestore,
    RestoreSource,
)
from clusters.core.repair.restore_targets import RestoreTarget
from clusters.core.text import Text, say
from clusters.models import CheckupEvidence, Cluster, ExternalCluster, Snapshot
from clusters.models.availability import is_here
from clusters.models.backups.history import load_history
from clusters.models.secrets.credentials import LoginLostError
from clusters.queries.backups.restore_validation import unusable_problems
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.cluster_rows import observed_facts
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class RestoreStepView:
    """One step of a manual restore."""

    name: str
    title: str
    description: str
    scripts: tuple[Script, ...]
    section: str = ""

    @property
    def distinct_scripts(self) -> tuple[Script, ...]:
        """Return each text once, with the names of all members that run it."""
        members: dict[str, list[str]] = {}
        for script in self.scripts:
            members.setdefault(script.text, []).append(script.member)
        return tuple(Script(", ".join(names), text) for text, names in members.items())


@dataclass(frozen=True, kw_only=True, slots=True)
class RestoreCommandsView:
    """The steps of a manual restore. `cluster_id` is the ID that results, if known."""

    snapshot: str
    cluster: str
    installer: str
    data_dir: str
    cluster_id: str
    notes: tuple[str, ...]
    steps: tuple[RestoreStepView, ...]


def restore_commands(
    snapshot_id: uuid.UUID | str,
    *,
    installer: str = "",
    data_dir: str = "",
    members: Sequence[str] = (),
    panel_url: str = "",
) -> RestoreCommandsView:
    """Return the commands; raise SpecError or ConflictError if there are none."""
    row = get_snapshot(snapshot_id)
    if not row.manifest.get("external"):
        raise ConflictError(
            say("This snapshot is not of an external cluster."),
            code="snapshot_not_external",
            advice=say(
                "The panel restores it: use Restore, or etcdpanel cluster restore."
            ),
        )
    for problem in unusable_problems(row):
        raise ConflictError(problem.text, code=problem.code)
    target = RestoreTarget.parse(installer, data_dir)
    cluster = _find_connected(row)
    source = _read_source(row, cluster, panel_url)
    restore = ManualRestore(source, target, members)
    notes = list(restore.notes())
    if cluster and restore.new_cluster_id and not members:
        notes += _warn_of_down_members(cluster)
    name = row.cluster_name
    if not source.is_connected and Cluster.objects.filter(name=name).exists():
        warning = say(
            "This snapshot is of an earlier cluster named {name}, not of the one that "
            "has this name now. Check which machines you run the commands on.",
            name=name,
        )
        notes.insert(0, warning)
    history = load_history(row.cluster_uuid)
    if before := find_last_before_loss(history, Manifest.from_json(row.manifest)):
        warning = say(
            "This snapshot was taken after the cluster had lost data. The last one "
            "before that is {id}, from {when} UTC.",
            id=str(Snapshot.id_of(before.key))[:8],
            when=f"{datetime.fromisoformat(before.taken_at):%Y-%m-%d %H:%M}",
        )
        notes.insert(0, warning)
    if not is_here(row):
        notes.append(
            say("Fetch the snapshot first: it is stored only at a backup destination.")
        )
    return RestoreCommandsView(
        snapshot=str(row.pk),
        cluster=row.cluster_name,
        installer=target.installer,
        data_dir=target.data_dir,
        cluster_id=restore.new_cluster_id,
        notes=tuple(map(translate, notes)),
        steps=step_views(restore.steps()),
    )


def step_views(steps: Iterable[ManualStep]) -> tuple[RestoreStepView, ...]:
    return tuple(
        RestoreStepView(
            name=step.name,
            title=translate(step.title),
            description=translate(step.description),
            scripts=step.scripts,
            section=translate(step.section),
        )
        for step in steps
    )


def list_restore_members(snapshot_id: uuid.UUID) -> list[str]:
    """Return the names of the members that a snapshot can be restored onto."""
    row = get_snapshot(snapshot_id)
    members = _read_source(row, _find_connected(row), "").members
    voters = [one for one in members if one.name and not one.is_learner]
    return [one.name for one in member_specs(voters)]


def _warn_of_down_members(cluster: Cluster) -> Iterator[Text]:
    members = observed_facts(cluster).get("members", {}).values()
    down = (
        m for m in members if is_voter_down(m) and m["status"] != MemberStatus.STARTED
    )
    if names := sorted(one["name"] for one in down):
        yield say(
            "These commands include members that do not answer: {names}. The restored "
            "cluster needs a majority of its members. If machines are lost, choose the "
            "remaining members (--member). A restore may not be needed: see "
            "“{command}”.",
            names=", ".join(names),
            command=repair_command(cluster.name),
        )


def _read_source(
    row: Snapshot, cluster: Cluster | None, panel_url: str
) -> RestoreSource:
    """Prefer the cluster's current members to those in the manifest."""
    manifest = Manifest.from_json(row.manifest)
    members = recorded_members(manifest.external)
    if cluster and not is_behind_proxy(cluster.external.members):
        members = cluster.external.members
    same_source = Snapshot.objects.filter(cluster_uuid=row.cluster_uuid)
    watermark = RevisionWatermark.from_facts(observed_facts(cluster) if cluster else {})
    newest = same_source.aggregate(revision=Max("revision"))["revision"]
    return RestoreSource(
        snapshot_id=str(row.pk),
        manifest=manifest,
        members=members,
        version=cluster.version if cluster else str(manifest.etcd_version),
        cluster_id=cluster.etcd_id if cluster else str(manifest.cluster_id),
        highest_revision=max(watermark.highest_revision, newest),
        is_connected=cluster is not None,
        panel_url=panel_url.rstrip("/"),
        download_path=reverse("api:snapshot_file", args=[row.pk]),
        application=find_application(row.cluster_uuid, cluster),
        endpoints=tuple(cluster.external.endpoints) if cluster else (),
        connection=_format_connection(cluster.external) if cluster else "",
    )


def _format_connection(external: ExternalCluster) -> str:
    """Return etcdctl's flags; only the endpoints if the cluster's login is lost."""
    settings = ConnectionSettings(endpoints=tuple(external.endpoints))
    with suppress(LoginLostError):
        settings = external.to_settings()
    command = external_etcdctl(
        settings.endpoints,
        has_ca=bool(settings.ca),
        has_certificate=bool(settings.certificate),
        user=settings.user,
    )
    return command.removeprefix("etcdctl ")


def find_application(cluster_uuid: str, cluster: Cluster | None) -> str:
    """Also ask the other snapshots: the first one can precede the first check-up."""
    if cluster and (found := detect_application(CheckupEvidence.read(cluster))):
        return found
    same_source = Snapshot.objects.filter(cluster_uuid=cluster_uuid)
    for name in (OPENSHIFT, KUBERNETES):
        if same_source.filter(manifest__external__application=name).exists():
            return name
    return ""


def _find_connected(row: Snapshot) -> Cluster | None:
    """Return the snapshot's cluster, also if it was connected again under its name."""
    named = Cluster.objects.filter(name=row.cluster_name, external__isnull=False)
    cluster, manifest = named.first(), Manifest.from_json(row.manifest)
    is_same = cluster and (
        str(cluster.pk) == row.cluster_uuid or cluster.etcd_id == manifest.cluster_id
    )
    return cluster if is_same else None
