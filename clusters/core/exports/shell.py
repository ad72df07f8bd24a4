"""Export of a cluster as shell commands that run without the panel."""

import shlex
from collections.abc import Iterator, Mapping, Sequence

from clusters.core.exports.standalone import (
    build_standalone_container,
    describe_machine,
    network_subnet,
    static_flags,
)
from clusters.core.exports.tls_files import files_dir, tls_notice
from clusters.core.hosts import systemd_layout as layout
from clusters.core.hosts.container import (
    DATA_DIR,
    OPEN_FILES,
    Container,
    ContainerLimits,
)
from clusters.core.spec import ClusterSpec, MemberSpec


def export_commands(
    spec: ClusterSpec,
    *,
    repository: str = "",
    host: str = "",
    data_folders: Mapping[str, str] | None = None,
) -> tuple[str, ...]:
    """Return shell script lines that create only what is missing.

    With a `host`, the script is for its machine alone.
    """
    hosts = (host,) if host else spec.hosts
    heading: tuple[str, ...] = (
        (f"# Run this on {describe_machine(spec, host)}.",) if host else ()
    )
    heading = (*heading, *(f"# {line}" for line in tls_notice(spec, "commands")))
    if spec.capabilities.containers:
        lines = _docker_lines(spec, hosts, repository)
    elif spec.capabilities.units:
        lines = _transient_unit_lines(spec, hosts, data_folders or {})
    else:
        lines = _process_lines(spec, hosts)
    return *heading, *lines, *hand_over_notice(spec)


def container_notice(spec: ClusterSpec) -> tuple[str, ...]:
    """Return the header that explains how to reuse the members' names and data."""
    return (
        "# The panel's own containers have these names.",
        f"# First stop them: etcdpanel cluster stop {spec.name}",
        "# Then remove them, but not their volumes, whose data is reused.",
    )


def process_notice(spec: ClusterSpec) -> tuple[str, ...]:
    return (
        "# It starts EMPTY, with the same cluster ID: the cluster's data stays in the",
        "# panel's folder until the cluster is deleted there. Its processes use",
        f"# the same ports, so first stop them: etcdpanel cluster stop {spec.name}",
    )


def last_command(spec: ClusterSpec) -> str:
    """Return the command that ends an export. Processes cannot be handed over."""
    if spec.capabilities.local:
        return f"etcdpanel cluster clone {spec.name} NEW-NAME --host HOST"
    return f"etcdpanel cluster disconnect {spec.name}"


def hand_over_notice(spec: ClusterSpec) -> tuple[str, ...]:
    if spec.capabilities.local:
        return (
            "# To keep the data, export a clone on a Docker or systemd host:",
            f"# {last_command(spec)}",
        )
    return (
        "# Once the members serve, do not delete the cluster in the panel, which",
        f"# deletes its data. Instead, run: {last_command(spec)}",
    )


def unit_notice(spec: ClusterSpec, host: str) -> tuple[str, ...]:
    """Return the header that explains how to take over from the panel's units."""
    units = " ".join(layout.unit_name(spec.instance(m)) for m in spec.on(host))
    return (
        "# It uses the data, user and etcd binary that the panel installed.",
        f"# First stop the panel's members: etcdpanel cluster stop {spec.name}",
        "# If the panel is gone, stop its units yourself:",
        f"#   systemctl disable --now {units}",
    )


def unit_properties(
    spec: ClusterSpec, member: MemberSpec, data_folder: str
) -> tuple[str, ...]:
    """Return the settings that give a unit the data of the panel's member."""
    data = layout.data_dir(spec.volume(member), data_folder)
    if data_folder:  # the unit fails if the path is missing, as without its disk
        return f"User={layout.USER}", f"ReadWritePaths={data}"
    return (
        f"User={layout.USER}",
        f"StateDirectory={data.removeprefix('/var/lib/')}",
        "StateDirectoryMode=0700",
    )


def unit_command(
    spec: ClusterSpec, member: MemberSpec, data_folder: str
) -> tuple[str, ...]:
    """Return the command that runs a member on the data of the panel's unit."""
    data = layout.data_dir(spec.volume(member), data_folder)
    files = files_dir(spec, member, "systemd")
    return layout.program_path(spec.version), *static_flags(spec, member, data, files)


def docker_run_args(container: Container) -> tuple[str, ...]:
    """Return the `docker run` arguments that create the container."""
    program, *flags = container.command
    address = (f"--ip={container.address}",) if container.address else ()
    return (
        f"--name={container.name}",
        f"--hostname={container.hostname}",
        f"--network={container.network}",
        *address,
        *(f"--network-alias={name}" for name in container.aliases),
        *(f"--dns={server}" for server in container.name_servers),
        *(
            f"--publish={container.bind_address}:{published}:{inside}"
            for inside, published in container.published.items()
        ),
        f"--volume={container.volume}:{DATA_DIR}",
        *(f"--label={key}={value}" for key, value in container.labels.items()),
        *_limit_args(container.bounds),
        f"--entrypoint={program}",
        container.image,
        *flags,
    )


def _limit_args(limits: ContainerLimits) -> Iterator[str]:
    yield from (f"--cap-drop={name}" for name in limits.dropped)
    yield from (f"--security-opt={option}" for option in limits.security)
    if limits.read_only:
        yield "--read-only"
    yield from (f"--tmpfs={path}:{options}" for path, options in limits.tmpfs.items())
    yield f"--pids-limit={limits.processes}"
    if limits.memory:
        yield f"--memory={limits.memory}"
    if limits.cpus:
        yield f"--cpus={limits.cpus}"
    yield f"--log-driver={limits.log_driver}"
    yield from (f"--log-opt={key}={value}" for key, value in limits.log_options.items())


def network_create_args(spec: ClusterSpec) -> tuple[str, ...]:
    """Return the docker arguments that create the network, if the cluster owns it."""
    if not spec.owns_network:
        return ()
    subnet = network_subnet(spec)
    chosen = (f"--subnet={subnet}",) if subnet else ()
    return ("network", "create", *chosen, spec.network_name)


def _docker_lines(
    spec: ClusterSpec, hosts: Sequence[str], repository: str
) -> Iterator[str]:
    yield from container_notice(spec)
    for host in hosts:
        if len(hosts) > 1:
            yield f"# on {host}:"
        if create := network_create_args(spec):
            inspect = shlex.join(("docker", "network", "inspect", spec.network_name))
            yield f"{inspect} >/dev/null 2>&1 || {shlex.join(('docker', *create))}"
        for member in spec.on(host):
            yield shlex.join(("docker", "volume", "create", spec.volume(member)))
        for member in spec.on(host):
            container = build_standalone_container(spec, member, repository)
            start = ("docker", "run", "--detach", f"--restart={container.restart}")
            yield shlex.join((*start, *docker_run_args(container)))


def _transient_unit_lines(
    spec: ClusterSpec, hosts: Sequence[str], data_folders: Mapping[str, str]
) -> Iterator[str]:
    yield "# Run it as root. The members run until the next reboot."
    for host in hosts:
        yield from unit_notice(spec, host)
        folder = data_folders.get(host, "")
        for member in spec.on(host):
            settings = (
                *unit_properties(spec, member, folder),
                f"LimitNOFILE={OPEN_FILES}",
            )
            # systemd expands variables in the arguments.
            command = (
                word.replace("$", "$$") for word in unit_command(spec, member, folder)
            )
            yield shlex.join(
                (
                    *("systemd-run", "--collect", f"--unit={spec.instance(member)}"),
                    *(f"--property={setting}" for setting in settings),
                    *command,
                )
            )


def _process_lines(spec: ClusterSpec, hosts: Sequence[str]) -> Iterator[str]:
    yield f"# etcd {spec.version}; each line in a terminal of its own. Data goes into"
    yield "# folders below the one where it is started."
    yield from process_notice(spec)
    for member in (m for m in spec.members if m.host in hosts):
        files = files_dir(spec, member, "commands")
        flags = static_flags(spec, member, f"{spec.instance(member)}.etcd", files)
        yield shlex.join(("etcd", *flags))
