"""Reading the instances and volumes of a machine, without root where possible."""

import re
from collections.abc import Iterable, Iterator, Mapping

from clusters.core.health.drift import RESTART_POLICY
from clusters.core.hosts.systemd_layout import UNIT_PREFIX, unit_name
from clusters.core.observed import (
    ObservedInstance,
    ObservedObject,
    ObservedVolume,
    RunState,
)
from clusters.drivers.base import WAL_DIR
from clusters.drivers.systemd.names import check_name
from clusters.drivers.systemd.releases import LIST_RELEASES, Installed, parse_installed
from clusters.drivers.systemd.shell import Output, RemoteShell, Script, Values
from clusters.drivers.systemd.unit_file import RECORD_PREFIX, parse_record

_PROPERTIES = (
    "Id,ActiveState,SubState,Result,Restart,NRestarts,ExecMainCode,ExecMainStatus,"
    "ExecMainStartTimestamp,ExecMainExitTimestamp"
)
_TIMESTAMP = re.compile(r"(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d)")
# ExecMainCode, as in waitid(2).
_EXITED, _KILLED, _DUMPED = "1", "2", "3"
_SIGNAL_EXIT_BASE = 128

# Only root can reach systemd on a machine without D-Bus. It is not asked about a unit
# that the panel has never started, which it would load and discard each time, unless
# the unit has a drop-in or an invocation ID (someone else has started it).
_FUNCTIONS = f"""
need_systemctl() {{ [ -S /run/dbus/system_bus_socket ] || need_root; }}
is_new() {{
    [ -d "$1" ] && [ -x "$1" ] && [ ! -e "$1/started" ] && [ ! -L "$units/$unit" ] &&
        [ ! -e "$units/$unit.d" ] && [ ! -L "/run/systemd/units/invocation:$unit" ]
}}
show_units() {{
    need_systemctl
    records=$(cd $units; exec grep -s -H -m 1 '^{RECORD_PREFIX}' -- "$@") || :
    report_text record "$records"
    for unit; do
        shift
        [ ! -e "$units/$unit" ] || [ -r "$units/$unit" ] || need_root
        name=${{unit#"$prefix"}}
        folder=$instances/${{name%.service}}
        if is_new "$folder"; then report new "$unit"; else set -- "$@" "$unit"; fi
        [ ! -e "$folder/started" ] || report started "$unit"
        [ ! -L "$units/multi-user.target.wants/$unit" ] || report enabled "$unit"
    done
    [ $# != 0 ] || return 0
    shown=$(systemctl show -p {_PROPERTIES} -- "$@")
    report_text property "$shown"
}}
show_volume() {{
    labels=
    need_access "$1"
    [ ! -e "$1/labels.json" ] || [ -r "$1/labels.json" ] || need_root
    [ -L "$1" ] || [ ! -f "$1/labels.json" ] || read -r labels <"$1/labels.json" || :
    report volume "${{1##*/}} $labels"
}}
"""

# The shell expands the pattern, because systemd's own matching misses stopped units.
# Every volume has a hyphen in its name, unlike a disk's `lost+found`.
_LIST = Script(
    "list",
    _FUNCTIONS
    + """
cd $units
set --
for unit in "$prefix"*.service; do
    case $unit in *@*) continue; esac
    [ ! -f "$unit" ] || set -- "$@" "$unit"
done
[ $# = 0 ] || show_units "$@"
for folder in $volumes/*-*; do [ ! -d "$folder" ] || show_volume "$folder"; done
""",
    root=False,
)

# The names have no spaces. Only root can look into the data. Two links mean that a
# folder has no subfolder. Apart from that, a running member's data is not inspected.
_FIND = Script(
    "find",
    _FUNCTIONS
    + f"""
unit_exists() {{
    for folder in $units /run/systemd/system /run/systemd/transient \
        /usr/local/lib/systemd/system /usr/lib/systemd/system /lib/systemd/system
    do
        [ ! -e "$folder/$1" ] && [ ! -L "$folder/$1" ] || return 0
    done
    return 1
}}
find_volume() {{
    folder=$volumes/$volume
    if [ ! -e "$folder" ] && [ ! -L "$folder" ]; then
        if [ -e "$volumes/.gone-$volume" ]; then
            need_root
            rm -rf --one-file-system "$volumes/.gone-$volume" || :
        fi
        # It is not lost if its unit has it in another data folder.
        used=$(grep -s -h "^ReadWritePaths=.*/$volume/data$" $units/$prefix*.service) ||
            return 0
        case $used in *"=$folder/data"*) return 0; esac
        fail folder_differs "$volume" "${{used##*=}}"
    fi
    show_volume "$folder"
    [ -n "$labels" ] || return 0
    if [ ! -d "$folder/data" ] || [ "$(stat -L -c %h "$folder/data")" = 2 ]; then
        report empty "$volume"
        return 0
    fi
    if [ -z "$is_root" ]; then
        unit=$(unit_using "$folder")
        need_systemctl
        [ -z "$unit" ] || ! systemctl -q is-active -- "${{unit##*/}}" || return 0
        need_root
    fi
    set -- "$folder"/data/{WAL_DIR}/*.wal
    if [ -e "$1" ]; then report data "$volume"; else report empty "$volume"; fi
}}
for volume in $volume_names; do find_volume; done
set --
for unit in $unit_names; do ! unit_exists "$unit" || set -- "$@" "$unit"; done
[ $# = 0 ] || show_units "$@"
""",
    root=False,
)
_FIND_WITH_RELEASES = _FIND._replace(text=_FIND.text + LIST_RELEASES)


def list_objects(
    shell: RemoteShell,
) -> tuple[tuple[ObservedInstance, ...], tuple[ObservedObject, ...]]:
    """Return the instances and volumes of all panels on the machine."""
    output = shell.run(_LIST)
    volumes = (
        ObservedObject(id=name, name=name, labels=labels)
        for name, labels in _parse_volumes(output)
    )
    return tuple(parse_instances(output)), tuple(volumes)


def find_instance(shell: RemoteShell, name: str) -> ObservedInstance | None:
    """Return the instance; a unit that the panel did not create has no labels."""
    return next(parse_instances(shell.run(_FIND, _values([name], []))), None)


def find_volume(shell: RemoteShell, name: str) -> ObservedVolume | None:
    return next(_build_volumes(shell.run(_FIND, _values([], [name]))), None)


def find_named(
    shell: RemoteShell, instances: Iterable[str], volumes: Iterable[str]
) -> tuple[dict[str, ObservedInstance], dict[str, ObservedVolume], Installed]:
    """Return those of the instances and volumes that exist, and the releases."""
    output = shell.run(_FIND_WITH_RELEASES, _values(instances, volumes))
    return (
        {instance.name: instance for instance in parse_instances(output)},
        {volume.name: volume for volume in _build_volumes(output)},
        parse_installed(output),
    )


def parse_instances(output: Output) -> Iterator[ObservedInstance]:
    records = dict(line.partition(":")[::2] for line in output.all("record"))
    new = ({"Id": unit, "ActiveState": "inactive"} for unit in output.all("new"))
    for properties in (*_group_by_unit(output.all("property")), *new):
        if unit := properties.get("Id"):
            yield _build_instance(unit, records.get(unit, ""), properties, output)


def _values(instances: Iterable[str], volumes: Iterable[str]) -> Values:
    return {
        "unit_names": " ".join(unit_name(check_name(name)) for name in instances),
        "volume_names": " ".join(map(check_name, volumes)),
    }


def _build_volumes(output: Output) -> Iterator[ObservedVolume]:
    has_data = dict.fromkeys(output.all("data"), True)
    has_data |= dict.fromkeys(output.all("empty"), False)
    for name, labels in _parse_volumes(output):
        yield ObservedVolume(
            id=name, name=name, labels=labels, holds_data=has_data.get(name)
        )


def _group_by_unit(lines: Iterable[str]) -> list[dict[str, str]]:
    """Split the output of `systemctl show`: a repeated name begins the next unit."""
    units: list[dict[str, str]] = [{}]
    for name, _, value in (line.partition("=") for line in lines if line):
        if name in units[-1]:
            units.append({})
        units[-1][name] = value
    return units


def _build_instance(
    unit: str, record_line: str, properties: Mapping[str, str], output: Output
) -> ObservedInstance:
    record = parse_record(record_line)
    started_at = _parse_time(properties.get("ExecMainStartTimestamp", ""))
    was_started = bool(started_at) or unit in output.all("started")
    state = _run_state(properties, was_started=was_started)
    has_ended = state in {RunState.EXITED, RunState.RESTARTING}
    ended_at = _parse_time(properties.get("ExecMainExitTimestamp", ""))
    is_enabled = unit in output.all("enabled")
    return ObservedInstance(
        id=record.get("id", unit),
        name=unit.removeprefix(UNIT_PREFIX).removesuffix(".service"),
        labels=record.get("labels", {}),
        state=state,
        started_at=started_at,
        ended_at=ended_at if has_ended else "",
        exit_code=_exit_code(properties) if has_ended else None,
        is_out_of_memory=has_ended and properties.get("Result") == "oom-kill",
        restarts=int(properties.get("NRestarts") or 0),
        restart_policy=_restart_policy(properties, state, is_enabled=is_enabled),
    )


def _run_state(properties: Mapping[str, str], *, was_started: bool) -> RunState:
    if properties.get("SubState", "").startswith("auto-restart"):
        return RunState.RESTARTING
    if properties.get("ActiveState") not in {"inactive", "failed"}:
        return RunState.RUNNING
    return RunState.EXITED if was_started else RunState.CREATED


def _exit_code(properties: Mapping[str, str]) -> int | None:
    """Return the exit code as a shell reports it; systemd forgets it at a reboot."""
    how, status = properties.get("ExecMainCode"), properties.get("ExecMainStatus", "0")
    if how in {_KILLED, _DUMPED}:
        return _SIGNAL_EXIT_BASE + int(status)
    return int(status) if how == _EXITED else None


def _restart_policy(
    properties: Mapping[str, str], state: RunState, *, is_enabled: bool
) -> str:
    """Return the policy in Docker's terms. A stopped member is disabled on purpose."""
    restart = properties.get("Restart", "no")
    if restart == "no":
        return restart
    is_stopped = state in {RunState.EXITED, RunState.CREATED}
    return RESTART_POLICY if is_enabled or is_stopped else "on-failure"


def _parse_time(text: str) -> str:
    found = _TIMESTAMP.search(text)
    return f"{found[1]}T{found[2]}+00:00" if found else ""


def _parse_volumes(output: Output) -> Iterator[tuple[str, dict[str, str]]]:
    for line in output.all("volume"):
        name, _, labels = line.partition(" ")
        yield name, parse_record(labels)
