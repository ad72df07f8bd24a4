"""Validate a recovery."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from clusters.core.backups.choice import Choice, describe_choice
from clusters.core.backups.choice_messages import several_histories_error
from clusters.core.backups.point_in_time import (
    UnknownLeases,
    describe_leases,
    describe_recorded_source,
)
from clusters.core.clock import format_time
from clusters.core.errors import Problem, warning_problem
from clusters.core.etcd.releases import is_newer_line
from clusters.core.health.stopped import stopped_problem
from clusters.core.health.superseded import MAY_SERVE
from clusters.core.members import split
from clusters.core.members.relocation import Relocation
from clusters.core.members.relocation_validation import relocation_problems
from clusters.core.members.split import Split
from clusters.core.text import Text, join_sentences, say, say_count
from clusters.models import Cluster, Snapshot
from clusters.queries.backups.replacement import RestoredData
from clusters.queries.backups.restore_validation import in_place_problems


@dataclass(frozen=True, kw_only=True, slots=True)
class SurvivorSummary:
    """The number of serving members and whether any data can be retrieved."""

    serving: int
    needed: int
    has_data: bool
    can_return: bool
    split: Split | None = None
    # The serving members that the panel did not start, or cannot reach the host of.
    unstoppable: tuple[str, ...] = ()


def find_recovery_version(cluster: Cluster, written: str) -> str:
    """Return the version that wrote the data if the cluster's is too old, or else "".

    A custom image decides the version, so it cannot change then.
    """
    return (
        written if is_newer_line(written, cluster.version) and not cluster.image else ""
    )


def version_warning(version: str) -> Problem:
    text = say(
        "The cluster will run etcd {version}, which wrote the stored data.",
        version=version,
    )
    code = "version_changes"
    return Problem(
        field="name", code=code, text=text, can_accept=True, is_advisory=True
    )


def recovery_problems(
    cluster: Cluster,
    remaining: SurvivorSummary,
    data: RestoredData,
    relocation: Relocation,
    newest: Sequence[Choice],
) -> Iterator[Problem]:
    """Yield the problems; `data` has a source only if no member has data."""
    name, snapshot = cluster.name, data.source
    if remaining.split:
        yield _split_problem(remaining.split, remaining.unstoppable)
        yield from relocation_problems(relocation)
        yield from _old_quorum_warnings(relocation, remaining.needed)
        return
    if remaining.serving:
        text = say("{name} has a quorum, so it needs no recovery.", name=name)
        yield Problem(field="name", code="has_quorum", text=text)
        return
    if len(newest) > 1:
        yield from _several_histories(newest, has_data=remaining.has_data)
    elif not remaining.has_data and snapshot is None:
        yield Problem(
            field="name", code="nothing_left", text=_no_data_message(name, relocation)
        )
        return
    if remaining.can_return:
        text = say(
            "Enough members still have their data. Start them, and nothing is lost."
        )
        if relocation.spec.is_stopped:
            text = stopped_problem(name).text
        yield Problem(field="name", code="can_return", text=text, can_accept=True)
    if snapshot is not None:
        version = find_recovery_version(cluster, snapshot.manifest["etcd_version"])
        yield from in_place_problems(cluster, snapshot, version)
        yield _snapshot_warning(name, snapshot, newest[0], version, data.unknown_leases)
    yield from relocation_problems(relocation)
    yield from _old_quorum_warnings(relocation, remaining.needed)


def _split_problem(found: Split, unstoppable: Sequence[str]) -> Problem:
    text = found.recovery_effect
    if unstoppable:
        why = split.describe_unstoppable(unstoppable)
        text = join_sentences(why, split.STOP_ADVICE)
    return Problem(field="name", code=split.CODE, text=text, can_accept=not unstoppable)


def _several_histories(
    newest: Sequence[Choice], *, has_data: bool
) -> Sequence[Problem]:
    choices = map(describe_choice, newest)
    if not has_data:
        return several_histories_error("snapshot", choices).problems
    first = say(
        "The recovery continues the survivors' history, which is one of several."
    )
    text = join_sentences(first, *choices)
    return [warning_problem("name", "other_history", text)]


def _old_quorum_warnings(relocation: Relocation, needed: int) -> Iterator[Problem]:
    away = [m for m in relocation.spec.voters if m.host in relocation.unreachable]
    if len(away) < needed:
        return
    text = say(
        "Unless the members on {hosts} are off, clients can write to two clusters. The "
        "panel warns of them until it has disabled them, or you remove their hosts.",
        hosts=", ".join(dict.fromkeys(member.host for member in away)),
    )
    yield warning_problem("name", MAY_SERVE, text)


def _no_data_message(name: str, relocation: Relocation) -> Text:
    if not relocation.unreachable:
        return say("No member of {name} has any data left.", name=name)
    return say(
        "No data of {name} is available: cannot reach {hosts}, and there is no "
        "snapshot. The data can be recovered only if the host returns.",
        name=name,
        hosts=", ".join(sorted(relocation.unreachable)),
    )


def _snapshot_warning(
    name: str,
    snapshot: Snapshot,
    point: Choice,
    version: str,
    leases: UnknownLeases | None,
) -> Problem:
    text = say_count(
        snapshot.manifest["keys"],
        "No member of {name} has reachable data. Recovery would use the newest "
        "snapshot, from {when} UTC ({keys} key), which lacks all later writes.",
        "No member of {name} has reachable data. Recovery would use the newest "
        "snapshot, from {when} UTC ({keys} keys), which lacks all later writes.",
        name=name,
        when=snapshot.taken_at.strftime("%Y-%m-%d %H:%M"),
        keys=f"{snapshot.manifest['keys']:,}",
    )
    if point.uses_log:
        when = format_time(snapshot.taken_at.timestamp())
        text = say(
            "No member of {name} has reachable data. {timing} {source} {leases}",
            name=name,
            timing=point.timing,
            source=describe_recorded_source(when),
            leases=describe_leases(leases),
        )
    if version:
        text = join_sentences(text, version_warning(version).text)
    return Problem(field="name", code="from_snapshot", text=text, can_accept=True)
