"""The TLS files of exported members: where they are, and a script that installs them.

An export names the files but does not contain them. Only the script has keys.
"""

import base64
import io
import shlex
import tarfile
from collections.abc import Iterator, Mapping

from clusters.core.exports.standalone import (
    build_standalone_container,
    describe_machine,
)
from clusters.core.hosts import systemd_layout as layout
from clusters.core.hosts.container import ETCD, FILES_DIR
from clusters.core.spec import ClusterSpec, MemberSpec

Files = Mapping[str, str | bytes]


def files_dir(spec: ClusterSpec, member: MemberSpec, export_format: str) -> str:
    """Return the folder from which an exported member reads its TLS files."""
    if _runs_containers(spec, export_format):
        return FILES_DIR
    if spec.capabilities.units:
        return layout.files_dir(spec.instance(member))
    if export_format == "systemd":
        return f"/etc/etcd/{spec.instance(member)}"
    return f"{spec.instance(member)}.tls"


def tls_notice(spec: ClusterSpec, export_format: str) -> tuple[str, ...]:
    """Return the lines that say where the TLS files come from; none without TLS."""
    if not spec.has_certificates:
        return ()
    need = (
        "The members need TLS files, which are not in this export. First install them"
    )
    if spec.in_containers or (spec.capabilities.units and export_format != "compose"):
        need = "The members reuse the panel's TLS files. If missing, install them"
    command = f"etcdpanel cluster export {spec.name}"
    return (
        need,
        f"with the script from: {command} --format {export_format} --keys",
        "Without the panel, nothing renews the certificates. They last at most a year.",
    )


def script_name(spec: ClusterSpec, host: str) -> str:
    return f"{spec.name}-keys.{host}.sh" if spec.hosts[1:] else f"{spec.name}-keys.sh"


def build_key_script(
    spec: ClusterSpec,
    host: str,
    export_format: str,
    files: Mapping[str, Files],
    repository: str = "",
) -> str:
    """Return a script that installs the `files` of each member on the host."""
    is_local = spec.capabilities.local and export_format == "commands"
    in_containers = _runs_containers(spec, export_format)
    how = "in the members' folder" if is_local else "as root"
    how = "with access to Docker" if in_containers else how
    lines = [
        f"# Private keys of the members of {spec.name}. Delete this file after use.",
        f"# Run it on {describe_machine(spec, host)}, {how}, before they start.",
        "set -eu",
    ]
    for member in spec.on(host):
        if in_containers:
            lines += _volume_lines(spec, member, files[member.name], repository)
        else:
            lines += _folder_lines(spec, member, files[member.name], export_format)
    return "\n".join(lines) + "\n"


def _runs_containers(spec: ClusterSpec, export_format: str) -> bool:
    return spec.in_containers or export_format == "compose"


def _volume_lines(
    spec: ClusterSpec, member: MemberSpec, files: Files, repository: str
) -> Iterator[str]:
    """Copy the files through a container that never starts; they belong to root."""
    container = build_standalone_container(spec, member, repository)
    parent, _, folder = FILES_DIR.rpartition("/")
    mount = f"--volume={container.volume}:{parent}"
    yield f"id=$({shlex.join(('docker', 'create', mount, container.image, ETCD))})"
    yield from _pipe_archive(folder, files, f'docker cp - "$id:{parent}"')
    yield 'docker rm "$id" >/dev/null'


def _folder_lines(
    spec: ClusterSpec, member: MemberSpec, files: Files, export_format: str
) -> Iterator[str]:
    path = files_dir(spec, member, export_format)
    parent, _, folder = path.rpartition("/")
    if parent:
        yield f"(umask 022; mkdir -p {parent})"
    yield from _pipe_archive(folder, files, f"tar -x -m -f - -C {parent or '.'}")
    if parent:
        yield f"chown -R {layout.USER if spec.capabilities.units else 'etcd'}: {path}"


def _pipe_archive(folder: str, files: Files, command: str) -> Iterator[str]:
    """Pipe a private folder into a command, so that no key is in an argument."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        entry = tarfile.TarInfo(folder)
        entry.type, entry.mode = tarfile.DIRTYPE, 0o700
        archive.addfile(entry)
        for name, content in files.items():
            data = content.encode() if isinstance(content, str) else content
            entry = tarfile.TarInfo(f"{folder}/{name}")
            entry.size, entry.mode = len(data), 0o600
            archive.addfile(entry, io.BytesIO(data))
    yield f"base64 -d <<'END_OF_FILES' | {command}"
    yield from base64.encodebytes(packed.getvalue()).decode().splitlines()
    yield "END_OF_FILES"
