"""Export of a cluster as shell commands that run without the panel."""

import shlex
from collections.abc import Iterator

from clusters.core.exports.standalone import (
    build_standalone_container,
    network_subnet,
    static_flags,
)
from clusters.core.hosts.container import DATA_DIR, Container, ContainerLimits
from clusters.core.spec import ClusterSpec

# Header that explains how to reuse the members' names and data.
CONTAINER_NOTICE = (
    "# The panel's own containers have these names, and it would create them again:",
    "# first pause automatic repair, then remove them, but not their volumes. Data in",
    "# the volumes is reused.",
)
PROCESS_NOTICE = (
    "# It starts EMPTY, with the same cluster ID: the cluster's data stays in the",
    "# panel's folder until the cluster is deleted there. The panel's own processes",
    "# use the same ports: first pause automatic repair, then stop them.",
)


def export_commands(spec: ClusterSpec, *, repository: str = "") -> tuple[str, ...]:
    """Return shell script lines that create only what is missing."""
    if spec.capabilities.containers:
        return tuple(_docker_lines(spec, repository))
    return tuple(_process_lines(spec))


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


def _docker_lines(spec: ClusterSpec, repository: str) -> Iterator[str]:
    yield from CONTAINER_NOTICE
    for host in spec.hosts:
        if len(spec.hosts) > 1:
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


def _process_lines(spec: ClusterSpec) -> Iterator[str]:
    yield f"# etcd {spec.version}; each line in a terminal of its own. Data goes into"
    yield "# folders below the one where it is started."
    yield from PROCESS_NOTICE
    for member in spec.members:
        flags = static_flags(spec, member, f"{spec.instance(member)}.etcd")
        yield shlex.join(("etcd", *flags))
