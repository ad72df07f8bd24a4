"""The user that a container runs as, who must own the private files copied into it."""

import docker.errors

from clusters.core.errors import BackendError
from clusters.core.text import quote, say
from clusters.drivers.docker import archives
from clusters.drivers.docker.client import Client


def get_uid(client: Client, container: str) -> int:
    """Return the ID of the container's user.

    Docker's `copyUIDGID` is no substitute: old engines look the user up on the host.
    """
    config = client.inspect_container(container)["Config"]
    user = (config.get("User") or "root").partition(":")[0]
    if user.isdecimal():
        return int(user)
    if user in {"root", ""}:
        return 0
    for line in _read_passwd(client, container).splitlines():
        name, _, uid, *_ = (*line.split(":"), "", "")
        if name == user and uid.isdecimal():
            return int(uid)
    raise BackendError(
        say(
            "The image runs as the user {user}, who is not in its /etc/passwd.",
            user=quote(user, 80),
        ),
        code="image_user_unknown",
        advice=say("Use an image whose user exists or is given as a number."),
    )


def _read_passwd(client: Client, container: str) -> str:
    try:
        packed, _ = client.get_archive(container, "/etc/passwd")
    except docker.errors.NotFound:
        return ""
    return b"".join(archives.unpack_single_file(packed)).decode(errors="replace")
