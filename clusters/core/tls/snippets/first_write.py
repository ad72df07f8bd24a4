"""Shell commands that save an application's credentials and write its first key.

They run in sh, bash and zsh, and have no comments, which an interactive zsh would run.
"""

import shlex
from collections.abc import Mapping

from clusters.core.tls.snippets.quoting import shell_word
from clusters.core.tls.snippets.shell import etcdctl_flags, key_argument
from clusters.core.tls.snippets.target import VALUE, Target

PASSWORD_FILE = "password"  # noqa: S105 (the name of a file)
# Where a container finds the certificate files.
CLIENT_FOLDER = "/client"
_BREAK = " \\\n  "


def save_files(files: Mapping[str, str]) -> str:
    """Return commands that create private files, and fail rather than replace one.

    printf is built into the shell, so no secret is in the list of processes.
    """
    writes = (
        f"printf '%s\\n' {shlex.quote(text.strip())} > {name}"
        for name, text in files.items()
    )
    saved = "(umask 077 && set -C &&\n" + " &&\n".join(writes) + ")"
    if PASSWORD_FILE in files:
        saved += f' &&\nexport ETCD_PASSWORD="$(cat {PASSWORD_FILE})"'
    return saved


def local_etcdctl(fallback_folder: str) -> str:
    """Return the start of a command that also looks for etcdctl in this folder."""
    if not fallback_folder:
        return "etcdctl"
    return f'PATH="$PATH":{shell_word(fallback_folder)} etcdctl'


def container_etcdctl(target: Target, network: str, image: str) -> str:
    """Return the start of a command that runs an image's etcdctl on the network."""
    parts = [f"docker run --rm --network {shell_word(network)}"]
    if target.has_tls:  # root can read private files, also with a rootless engine
        parts.append(
            f'--user 0 --volume "$PWD":{CLIENT_FOLDER}:ro --workdir {CLIENT_FOLDER}'
        )
    if target.wants_login:
        parts.append("--env ETCDCTL_PASSWORD")
    return _BREAK.join([*parts, f"--entrypoint etcdctl {shell_word(image)}"])


def put_key(etcdctl: str, target: Target) -> str:
    """Return the command that writes the key, with a password if it `wants_login`."""
    parts = [etcdctl, *etcdctl_flags(target)]
    if target.wants_login:
        login = f"--user={shell_word(target.user)}"
        parts = ['ETCDCTL_PASSWORD="$ETCD_PASSWORD"', *parts, login]
    return _BREAK.join([*parts, f"put {key_argument(target.key)} {VALUE}"])
