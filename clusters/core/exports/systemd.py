"""Export of a cluster as systemd units, one per member, that need no panel."""

import re
from collections.abc import Mapping

from clusters.core.exports.shell import (
    container_notice,
    docker_run_args,
    hand_over_notice,
    network_create_args,
    process_notice,
    unit_command,
    unit_notice,
    unit_properties,
)
from clusters.core.exports.standalone import (
    build_standalone_container,
    describe_machine,
    static_flags,
)
from clusters.core.exports.tls_files import files_dir, tls_notice
from clusters.core.hosts.container import ETCD, OPEN_FILES
from clusters.core.hosts.systemd_layout import data_dir
from clusters.core.spec import ClusterSpec, MemberSpec

_DOCKER = "/usr/bin/docker"
# Arguments made of these characters need no quotes in systemd.
_PLAIN = re.compile(r"[A-Za-z0-9_./:=,@+-]+")


def export_units(
    spec: ClusterSpec,
    *,
    repository: str = "",
    host: str = "",
    data_folders: Mapping[str, str] | None = None,
) -> dict[str, str]:
    """Return the text of each unit by file name, limited to `host` if given."""
    return {
        f"{spec.instance(member)}.service": _unit(
            spec, member, repository, (data_folders or {}).get(member.host, "")
        )
        for member in (spec.on(host) if host else spec.members)
    }


def _unit(spec: ClusterSpec, member: MemberSpec, repository: str, folder: str) -> str:
    notes: tuple[str, ...]
    if spec.capabilities.containers:
        notes, after = (
            container_notice(spec),
            " ".join(("docker.service", *_preceding_units(spec, member))),
        )
        needs, service = (
            "Requires=docker.service",
            _docker_service(spec, member, repository),
        )
    else:
        notes, after = _process_notes(spec, member), "network-online.target"
        needs = "Wants=network-online.target"
        service = _process_service(spec, member, folder)
    mounts = f"RequiresMountsFor={data_dir(spec.volume(member), folder)}"
    lines = (
        *notes,
        *(f"# {line}" for line in tls_notice(spec, "systemd")),
        "#",
        *_install_notes(spec, member),
        *hand_over_notice(spec),
        "[Unit]",
        f"Description=etcd {spec.version}: {member.name} of {spec.name}",
        "Documentation=https://etcd.io/docs/",
        f"After={after}",
        needs,
        *((mounts,) if folder else ()),
        "",
        "[Service]",
        *service,
        "Restart=always",
        "RestartSec=5s",
        "",
        "[Install]",
        "WantedBy=multi-user.target",
    )
    return "\n".join(lines) + "\n"


def _preceding_units(spec: ClusterSpec, member: MemberSpec) -> list[str]:
    """Return the units that must start before this member's.

    Members that start together would each create the network. Old engines allow that,
    then refuse to use the ambiguous name.
    """
    names = [f"{spec.instance(other)}.service" for other in spec.on(member.host)]
    position = names.index(f"{spec.instance(member)}.service")
    return names[:position] if spec.owns_network else []


def _install_notes(spec: ClusterSpec, member: MemberSpec) -> tuple[str, ...]:
    """Return instructions to start a machine's members together, for a quorum."""
    names = [spec.instance(other) for other in spec.on(member.host)]
    command = f"#   systemctl enable --now {' '.join(names)}"
    if spec.size == 1:
        return "# Put it into /etc/systemd/system, then start it:", command
    if spec.is_published and len(spec.hosts) > 1:
        machine = describe_machine(spec, member.host)
        return (
            f"# Put it into /etc/systemd/system on {machine}, then start it. A member",
            "# waits until most of those on the other machines run:",
            f"#   systemctl enable --now --no-block {' '.join(names)}",
        )
    return (
        "# Put the units of all members into /etc/systemd/system, then start them",
        "# together, for a member waits until most of them run:",
        command,
    )


def _process_notes(spec: ClusterSpec, member: MemberSpec) -> tuple[str, ...]:
    if spec.capabilities.units:
        return unit_notice(spec, member.host)
    return (
        f"# It needs etcd {spec.version} as {ETCD}, and a user etcd:",
        "#   useradd --system --shell /usr/sbin/nologin etcd",
        "#",
        *process_notice(spec),
    )


def _process_service(
    spec: ClusterSpec, member: MemberSpec, data_folder: str
) -> tuple[str, ...]:
    """Return the service lines for a member that is not a container.

    systemd creates the data folder. etcd reports readiness only with a quorum, which
    may have to wait for the other members, so the start has no timeout.
    """
    folder = spec.instance(member)
    files = files_dir(spec, member, "systemd")
    command = (ETCD, *static_flags(spec, member, f"/var/lib/{folder}", files))
    data: tuple[str, ...] = (
        "User=etcd",
        f"StateDirectory={folder}",
        "StateDirectoryMode=0700",
    )
    if spec.capabilities.units:
        command = unit_command(spec, member, data_folder)
        data = unit_properties(spec, member, data_folder)
    return (
        "Type=notify",
        "TimeoutStartSec=0",
        *data,
        f"ExecStart={format_exec_line(*command)}",
        f"LimitNOFILE={OPEN_FILES}",
        "NoNewPrivileges=true",
        "ProtectSystem=strict",
        "ProtectHome=true",
        "PrivateTmp=true",
    )


def _docker_service(
    spec: ClusterSpec, member: MemberSpec, repository: str
) -> tuple[str, ...]:
    """Return the service lines for a container that systemd restarts.

    An existing container of that name is removed first, even if it runs: it is left
    over when the docker client that systemd supervised was killed.
    """
    container = build_standalone_container(spec, member, repository)
    create = network_create_args(spec)
    return (
        *((f"ExecStartPre=-{format_exec_line(_DOCKER, *create)}",) if create else ()),
        f"ExecStartPre=-{format_exec_line(_DOCKER, 'rm', '--force', container.name)}",
        "ExecStart="
        + format_exec_line(_DOCKER, "run", "--rm", *docker_run_args(container)),
        f"ExecStop={format_exec_line(_DOCKER, 'stop', container.name)}",
    )


def format_exec_line(*words: str) -> str:
    """Format a command line with systemd's quoting, doubling `%` and `$`."""
    return " ".join(_quoted(word) for word in words)


def _quoted(word: str) -> str:
    doubled = word.replace("%", "%%").replace("$", "$$")
    if _PLAIN.fullmatch(doubled):
        return doubled
    escaped = doubled.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
    return f'"{escaped}"'
