"""What threatens a cluster whose members answer, the worst first."""

from collections.abc import Iterator, Mapping, Sequence

from clusters.core.alarms import find_alarm_issues
from clusters.core.belonging import CheckedReports
from clusters.core.concern import HealthIssue, IssueCode
from clusters.core.identity import as_hex
from clusters.core.observed import MemberReport, PortHolder
from clusters.core.reached import RevisionWatermark
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say, say_count

_NO_WATERMARK = RevisionWatermark()


def find_health_issues(
    spec: ClusterSpec,
    heard: CheckedReports,
    known_id: int,
    emptied: Sequence[str] = (),
    reached: RevisionWatermark = _NO_WATERMARK,
    odd: Sequence[str] = (),
) -> tuple[HealthIssue, ...]:
    """Everything beside the number of serving members that needs attention, the worst
    first.

    `emptied` are members that still run although their data was deleted; `odd` are
    those that held other data than the rest when they were compared.
    """
    serving = {n: r for n, r in heard.reports.items() if r.serves}
    found = [
        *find_alarm_issues(spec, serving),
        *_divergence_issues(odd),
        *_data_removed_issues(emptied),
        *_data_reset_issues(reached),
        *_cluster_id_issues(heard, known_id),
        *_foreign_process_issues(spec, heard.reports),
    ]
    return tuple(sorted(found, key=lambda one: list(IssueCode).index(one.code)))


def _divergence_issues(names: Sequence[str]) -> Iterator[HealthIssue]:
    if names:
        yield HealthIssue(
            code=IssueCode.DIFFERS,
            what=say_count(
                len(names),
                "The data of {names} differs from the majority, and clients can read "
                "it.",
                "The members {names} have data that differs from the majority, and "
                "clients can read it.",
                names=", ".join(names),
            ),
            do=say("Replace the member: a new one copies the data from the others."),
        )


def _data_removed_issues(names: Sequence[str]) -> Iterator[HealthIssue]:
    if names:
        yield HealthIssue(
            code=IssueCode.DATA_REMOVED,
            what=say_count(
                len(names),
                "The data of {names} was deleted outside the panel. The member still "
                "runs on open files.",
                "The data of {names} was deleted outside the panel. The members still "
                "run on open files.",
                names=", ".join(names),
            ),
            do=say("See the member table for how to save its data before it stops."),
        )


def _data_reset_issues(reached: RevisionWatermark) -> Iterator[HealthIssue]:
    if reached.went_back:
        yield HealthIssue(
            code=IssueCode.DATA_RESET,
            what=say(
                "The data went back from revision {before} ({when} UTC) to {after} "
                "({then} UTC): it was reset or restored outside the panel.",
                before=reached.revision,
                when=_minute(reached.seen_at),
                after=reached.fell_to,
                then=_minute(reached.fell_at),
            ),
            do=say(
                "If this was intended, accept the new data. Otherwise stop all "
                "clients that write to it and restore a backup."
            ),
        )


def _minute(moment: str) -> str:
    return moment[:16].replace("T", " ")


def _cluster_id_issues(heard: CheckedReports, known_id: int) -> Iterator[HealthIssue]:
    if heard.found_id:
        yield HealthIssue(
            code=IssueCode.OTHER_ID,
            what=say(
                "The members report another cluster ID: {found} instead of {known}.",
                found=as_hex(heard.found_id),
                known=as_hex(known_id),
            ),
            do=say(
                "If you restored this cluster yourself, accept the new ID. Otherwise "
                "find out who replaced its data."
            ),
        )


def _foreign_process_issues(
    spec: ClusterSpec, reports: Mapping[str, MemberReport]
) -> Iterator[HealthIssue]:
    there = {name: said for name, said in reports.items() if said.port_holder}
    if not there:
        return
    ports = [spec.member(name).client_port for name in there]
    yield HealthIssue(
        code=IssueCode.FOREIGN_PROCESS,
        what=describe_port_holders(
            ports, [PortHolder(said.port_holder) for said in there.values()]
        ),
        do=say(
            "Stop it, or move it to another port: clients of this cluster may "
            "otherwise write to it."
        ),
    )


def describe_port_holders(ports: Sequence[int], who: Sequence[PortHolder]) -> Text:
    """Who is at the ports of members, as far as can be known."""
    numbers = ", ".join(map(str, ports))
    if set(who) == {PortHolder.ETCD}:
        return say_count(
            len(ports),
            "Another etcd answers on port {ports}.",
            "Another etcd answers on ports {ports}.",
            ports=numbers,
        )
    if set(who) == {PortHolder.TLS}:
        return say_count(
            len(ports),
            "A TLS service answers on port {ports}, but the members do not use TLS.",
            "A TLS service answers on ports {ports}, but the members do not use TLS.",
            ports=numbers,
        )
    if set(who) == {PortHolder.SILENT}:
        return say_count(
            len(ports),
            "Another program holds port {ports} of a stopped member: it accepts "
            "connections but never answers.",
            "Other programs hold ports {ports} of stopped members: they accept "
            "connections but never answer.",
            ports=numbers,
        )
    return say_count(
        len(ports),
        "Another program answers on port {ports}.",
        "Other programs answer on ports {ports}.",
        ports=numbers,
    )
