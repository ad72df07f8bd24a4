"""What the user asks of `etcdpanel repair`."""

import re
import shlex
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

from clusters.core.errors import field_error
from clusters.core.external.request import MAX_ENDPOINTS
from clusters.core.external.settings import ConnectionSettings
from clusters.core.repair.facts import Choices, Facts
from clusters.core.text import say

MAX_FILES = 10
_SSH = (
    *("ssh", "-T", "-oRemoteCommand=none", "-oClearAllForwardings=yes"),
    *("-oControlMaster=no", "-oConnectTimeout=10"),
    *("-oServerAliveInterval=5", "-oServerAliveCountMax=3", "--"),
)
# As after a login: without the user's ETCD_* variables, or the panel's own etcd.
_LOCAL = (
    "env",
    "-i",
    "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
)


@dataclass(frozen=True, slots=True)
class Route:
    """The `command` that gives a shell on the machine of a `member`, if it is named.

    Messages show `host`, since a command can contain a secret.
    """

    member: str
    host: str
    command: tuple[str, ...]
    is_ssh: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class RepairRequest:
    """`seconds` is the timeout of a probe."""

    settings: ConnectionSettings
    seconds: float
    with_advertised: bool
    routes: tuple[Route, ...]
    snapshots: tuple[str, ...]
    installer: str
    data_dir: str
    choices: Choices


def parse_routes(
    destinations: Sequence[str], shells: Sequence[str], local: Sequence[str]
) -> tuple[Route, ...]:
    """Read the values of --ssh, --shell and --local; raise SpecError."""
    routes = (
        *map(_parse_destination, destinations),
        *map(_parse_shell, shells),
        *(Route(member.strip(), "localhost", (*_LOCAL, "sh")) for member in local),
    )
    if len(set(routes)) > MAX_ENDPOINTS:
        text = say("Give at most {most} machines.", most=MAX_ENDPOINTS)
        raise field_error("ssh", "invalid", text)
    return tuple(dict.fromkeys(routes))


def _parse_destination(value: str) -> Route:
    member, _, host = value.strip().rpartition("=")
    if host[:1] in {"", "-"} or not host.isprintable() or " " in host:
        text = say(
            "Write it as MEMBER=DESTINATION, such as m1=root@host or "
            "m1=ssh://host:2222. Other ssh options belong in its configuration file, "
            "or in a command for --shell."
        )
        raise field_error("ssh", "invalid", text)
    return Route(member, host, (*_SSH, host, "sh"), is_ssh=True)


def _parse_shell(value: str) -> Route:
    member, _, command = value.strip().partition("=")
    with suppress(ValueError):
        if member.split() == [member] and (words := shlex.split(command)):
            return Route(member, f"--shell {member}", tuple(words))
    text = say("Write it as one argument, such as 'm1=tsh ssh root@host'.")
    raise field_error("shell", "invalid", text)


def parse_consents(words: Sequence[str]) -> frozenset[str]:
    if not all(re.fullmatch(r".+@\d+", word) for word in words):
        text = say("Write it as the command shows it: MEMBER@REVISION.")
        raise field_error("give-up", "invalid", text)
    return frozenset(words)


def require_few_files(paths: Sequence[str], field: str) -> None:
    if len(paths) > MAX_FILES:
        text = say("Give at most {most} files.", most=MAX_FILES)
        raise field_error(field, "invalid", text)


def require_known_members(choices: Choices, facts: Facts) -> None:
    """Raise SpecError for a --member without a machine, which nothing would rebuild."""
    names = [one.name for one in facts.machines if one.has_shell]
    for name in (name for name in choices.members if name not in names):
        text = say(
            "Give the machine of {name} with --ssh, --shell or --local.", name=name
        )
        raise field_error("member", "invalid", text)
