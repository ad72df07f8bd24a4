"""User-defined settings of the members' containers: image, limits and labels.

Sizes use the Docker and Compose notation, such as 512m or 2g.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.capabilities import HostCapabilities
from clusters.core.errors import Problem, field_problem
from clusters.core.etcd.images import image_problems, image_version, split_reference
from clusters.core.names import LABEL
from clusters.core.quantities import (
    format_in_unit,
    get_unit_name,
    parse_cpus,
    parse_size,
)
from clusters.core.request import ClusterRequest, HostCandidate, capabilities_of
from clusters.core.spec import ClusterSpec
from clusters.core.text import say

# Changes by request field name; None resets a setting. Only the labels that are named
# change.
ContainerChanges = Mapping[str, Any]
SETTINGS = ("image", "memory", "cpus", "labels")

_MIB = 1024**2
# Needed in addition to the database, which etcd maps into memory.
MIN_MEMORY = 64 * _MIB
# With less, a member is throttled for longer than others wait for a heartbeat.
MIN_CPUS = 0.1
MAX_LABELS = 50
_MAX_KEY_LENGTH, _MAX_VALUE_LENGTH = 200, 2000

_UNITS = {"": 1, "k": 1024, "m": _MIB, "g": 1024**3}
# Label prefixes of the panel, the engine and Compose. Compose would remove members that
# it mistakes for its own.
_RESERVED_PREFIXES = (LABEL, "com.docker", "io.docker", "org.dockerproject")


def memory_bytes(written: str) -> int:
    """Return the size in bytes, or 0 if it is invalid."""
    return parse_size(written) or 0


def normalize_memory(written: str) -> str:
    """Return the canonical form of a size: 2048m becomes 2g."""
    count = memory_bytes(written)
    fitting = (u for u in ("g", "m", "k") if count and count % _UNITS[u] == 0)
    largest = next(fitting, "")
    return f"{count // _UNITS[largest]}{largest}" if count else ""


def normalize_cpus(written: str) -> str:
    count = parse_cpus(written)
    return "" if count is None else f"{count:g}"


def is_reserved(label: str) -> bool:
    """Return whether the label belongs to the panel, the engine or Compose."""
    return label.lower().startswith(
        tuple(f"{prefix}." for prefix in _RESERVED_PREFIXES)
    )


def with_settings(spec: ClusterSpec, changes: ContainerChanges) -> ClusterSpec:
    """Return the definition with the container changes applied."""
    values: dict[str, Any] = {
        name: changes.get(name, getattr(spec, name)) or "" for name in SETTINGS
    }
    labels = {**spec.labels, **values["labels"]} if values["labels"] else {}
    return replace(
        spec,
        image=values["image"],
        memory=normalize_memory(values["memory"]),
        cpus=normalize_cpus(values["cpus"]),
        labels={name: value for name, value in labels.items() if value is not None},
    )


def request_setting_problems(
    request: ClusterRequest, candidates: Mapping[str, HostCandidate]
) -> Iterator[Problem]:
    """Validate the container settings of a new cluster, whose database is empty."""
    requested = {name: getattr(request, name) for name in ("memory", "cpus", "labels")}
    named = [candidates[host] for host in request.hosts if host in candidates]
    yield from _problems(
        requested, named, capabilities=capabilities_of(named), db_size=0
    )


def setting_problems(
    spec: ClusterSpec,
    changes: ContainerChanges,
    candidates: Mapping[str, HostCandidate],
    db_size: int,
) -> Iterator[Problem]:
    """Validate container changes for an existing cluster."""
    named = [candidates[host] for host in spec.hosts if host in candidates]
    yield from _problems(
        changes, named, capabilities=spec.capabilities, db_size=db_size
    )
    if spec.capabilities.images and changes.get("image"):
        yield from _new_image_problems(str(changes["image"]), spec.version)


def _problems(
    requested: ContainerChanges,
    hosts: Iterable[HostCandidate],
    *,
    capabilities: HostCapabilities,
    db_size: int,
) -> Iterator[Problem]:
    given = {name: value for name, value in requested.items() if value}
    for name in tuple(given):
        is_limit = name in {"memory", "cpus"}
        if not (capabilities.resource_limits if is_limit else capabilities.containers):
            text = say("This setting applies only to members that run in containers.")
            yield field_problem(name, "no_container", text)
            del given[name]
    if memory := given.get("memory"):
        yield from _memory_problems(memory, db_size)
    if cpus := given.get("cpus"):
        yield from _cpu_problems(cpus, hosts)
    yield from _label_problems(given.get("labels", {}))


def _memory_problems(written: str, db_size: int) -> Iterator[Problem]:
    if not (count := memory_bytes(written)):
        text = say("Write a size such as 512m or 2g.")
        yield field_problem("memory", "memory_invalid", text)
        return
    minimum = MIN_MEMORY + db_size // _MIB * _MIB
    if count < minimum:
        text = say(
            "Use at least {least} {unit}: etcd needs {base} MB in addition to its "
            "database.",
            least=format_in_unit(minimum, minimum),
            unit=get_unit_name(minimum),
            base=MIN_MEMORY // _MIB,
        )
        yield field_problem("memory", "memory_too_small", text)


def _cpu_problems(written: str, hosts: Iterable[HostCandidate]) -> Iterator[Problem]:
    if (count := parse_cpus(written)) is None:
        text = say("Write a number such as 0.5 or 2.")
        yield field_problem("cpus", "cpus_invalid", text)
        return
    if count < MIN_CPUS:
        text = say(
            "With less than {least} CPUs, members miss heartbeats.", least=MIN_CPUS
        )
        yield field_problem("cpus", "cpus_too_few", text)
    for host in hosts:
        available = host.facts.processors if host.facts else None
        if available and count > available:
            text = say("{host} has {count} CPUs.", host=host.name, count=available)
            yield field_problem("cpus", "cpus_too_many", text)


def _label_problems(labels: Mapping[str, str | None]) -> Iterator[Problem]:
    if len(labels) > MAX_LABELS:
        text = say("At most {most} labels are possible.", most=MAX_LABELS)
        yield field_problem("labels", "labels_too_many", text)
        return
    for key, value in labels.items():
        is_plain = key.isprintable() and not {*key} & {*" =\"'"}
        if not (0 < len(key) <= _MAX_KEY_LENGTH and is_plain):
            text = say("“{name}” is not a valid label name.", name=key[:60])
            yield field_problem("labels", "label_invalid", text)
        elif is_reserved(key):
            text = say(
                "The label “{name}” is reserved by the panel or the Docker engine.",
                name=key[:60],
            )
            yield field_problem("labels", "label_reserved", text)
        elif value and not (len(value) <= _MAX_VALUE_LENGTH and value.isprintable()):
            text = say(
                "The value of {name} must be one line of at most {most} characters.",
                name=key[:60],
                most=_MAX_VALUE_LENGTH,
            )
            yield field_problem("labels", "label_invalid", text)


def _new_image_problems(image: str, version: str) -> Iterator[Problem]:
    """Check that a new image has the running release; any other needs an upgrade."""
    problems = tuple(image_problems(image, version))
    yield from problems
    has_release = image_version(image) is not None
    names_none = (split_reference(image) or ("", "", ""))[1:] == ("", "")
    if not problems and not has_release and not names_none:
        text = say(
            "The image tag does not contain a version. The image must contain etcd "
            "{version}: with another version, rollback may be impossible.",
            version=version,
        )
        yield Problem(
            field="image", code="image_release_untold", text=text, can_accept=True
        )
