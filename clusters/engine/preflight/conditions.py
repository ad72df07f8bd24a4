"""Check a host for free disk space, its clock, and data of earlier clusters."""

from collections.abc import Iterator

from clusters.core.findings import Finding, FindingLevel
from clusters.core.names import LABEL
from clusters.core.observed import ObjectSeen, ObservedHost
from clusters.core.sizes import DISK_NEEDED
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import Text, Value, say
from clusters.engine.job import Tools
from clusters.models import Operation

_MIB = 1024**2
# Raft does not need synchronized clocks, but leases, certificates and logs do.
CLOCK_SECONDS = 2.0


def old_data(
    spec: ClusterSpec, there: ObservedHost, installation: str
) -> Iterator[Finding]:
    """A volume of an earlier cluster of this name: a member would start on its data,
    with its old identity."""
    for member in spec.on(there.name):
        volume = there.volumes.get(spec.volume(member))
        if volume is None or spec.instance(member) in there.instances:
            continue
        if volume.belongs_to(installation, spec.name) and not _made_now(spec, volume):
            yield _left(spec, member, volume.name)


def old_instances(
    spec: ClusterSpec, there: ObservedHost, installation: str
) -> Iterator[Finding]:
    """Members of an earlier cluster of this name that the database does not know,
    because it was replaced by an older copy.

    A create would take them over, and remove them with their data if it fails.
    """
    for seen in there.instances.values():
        if seen.belongs_to(installation, spec.name) and not _made_now(spec, seen):
            yield Finding(
                code="members_left",
                level=FindingLevel.BLOCK,
                text=say(
                    "On {host}, {name} belongs to an earlier cluster {cluster} that "
                    "is not in this panel's database.",
                    host=there.name,
                    name=seen.name,
                    cluster=spec.name,
                ),
                advice=say(
                    "Choose another cluster name, or remove it yourself if it and its "
                    "data are no longer needed."
                ),
                host=there.name,
            )


def _made_now(spec: ClusterSpec, seen: ObjectSeen) -> bool:
    """Whether an operation on the cluster that now has the name made it."""
    known = Operation.objects.filter(cluster__name=spec.name)
    made_by = seen.labels.get(f"{LABEL}.operation", "")
    return made_by in {str(pk) for pk in known.values_list("pk", flat=True)}


def _left(spec: ClusterSpec, member: MemberSpec, volume: str) -> Finding:
    advice = say(
        "Choose another cluster name, or remove the data on {host} if it is no longer "
        "needed: {command}",
        host=member.host,
        command=f"docker volume rm {volume}",
    )
    if not spec.capabilities.containers:
        advice = say(
            "Choose another cluster name, or delete the folder {name} from the data "
            "on {host} if it is no longer needed.",
            host=member.host,
            name=volume,
        )
    return Finding(
        code="data_left",
        level=FindingLevel.BLOCK,
        text=say(
            "On {host}, the volume {name} contains data of an earlier cluster "
            "{cluster}. {member} would start with that data.",
            host=member.host,
            name=volume,
            cluster=spec.name,
            member=member.name,
        ),
        advice=advice,
        host=member.host,
        data={"volume": volume, "member": member.name},
    )


def clock(host: str, tools: Tools) -> Iterator[Finding]:
    """How far the clock of a host is from the panel's, as it was last seen."""
    facts = tools.facts.get(host)
    if facts is None or facts.clock_ahead is None:
        return
    ahead = round(facts.clock_ahead, 1)
    if abs(facts.clock_ahead) <= CLOCK_SECONDS:
        text = say(
            "The clock of {host} is within {seconds} s of this panel's.",
            host=host,
            seconds=int(CLOCK_SECONDS),
        )
        yield _line("clock_agrees", FindingLevel.PASS, host, text, seconds=ahead)
        return
    advice = say("Synchronize the clocks of both machines with NTP.")
    text = _apart(host, ahead)
    yield Finding(
        code="clock_differs",
        level=FindingLevel.WARN,
        text=text,
        advice=advice,
        host=host,
        data={"seconds": ahead, "limit": CLOCK_SECONDS},
    )


def _apart(host: str, ahead: float) -> Text:
    numbers: dict[str, Value] = {
        "host": host,
        "seconds": abs(ahead),
        "limit": int(CLOCK_SECONDS),
    }
    if ahead > 0:
        return say(
            "The clock of {host} is {seconds} s ahead of this panel's. The difference "
            "should be at most {limit} s.",
            **numbers,
        )
    return say(
        "The clock of {host} is {seconds} s behind this panel's. The difference "
        "should be at most {limit} s.",
        **numbers,
    )


def disk(host: str, tools: Tools, members: int) -> Iterator[Finding]:
    """Whether there is room for so many members."""
    facts = tools.facts.get(host)
    if facts is None or facts.disk_free is None:
        return
    needed = DISK_NEEDED * members
    numbers: dict[str, Value] = {
        "free": facts.disk_free // _MIB,
        "needed": needed // _MIB,
        "host": host,
    }
    data = {"free": facts.disk_free, "needed": needed}
    if facts.disk_free < needed:
        yield Finding(
            code="disk_nearly_full",
            level=FindingLevel.BLOCK,
            text=say(
                "{host} has only {free} MiB of free disk space; {needed} MiB needed.",
                **numbers,
            ),
            advice=say("Free up disk space, or choose another host."),
            host=host,
            data=data,
        )
        return
    text = say("{free} MiB free on {host}; {needed} MiB needed.", **numbers)
    yield _line("disk_free", FindingLevel.PASS, host, text, **data)


def _line(
    code: str, level: FindingLevel, host: str, text: Text, **data: Value
) -> Finding:
    return Finding(code=code, level=level, text=text, host=host, data=data)
