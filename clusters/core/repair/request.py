"""What the user asks of `etcdpanel repair`."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from clusters.core.errors import field_error
from clusters.core.external.request import MAX_ENDPOINTS
from clusters.core.external.settings import ConnectionSettings
from clusters.core.repair.facts import Choices, Facts
from clusters.core.text import say

MAX_FILES = 10


@dataclass(frozen=True, kw_only=True, slots=True)
class RepairRequest:
    """`destinations` pairs each member, if it is named, with its SSH destination.

    `seconds` is the timeout of a probe.
    """

    settings: ConnectionSettings
    seconds: float
    with_advertised: bool
    destinations: tuple[tuple[str, str], ...]
    snapshots: tuple[str, ...]
    installer: str
    data_dir: str
    choices: Choices


def parse_destinations(values: Sequence[str]) -> tuple[tuple[str, str], ...]:
    """Read each as [MEMBER=]DESTINATION; raise SpecError."""
    pairs = tuple(dict.fromkeys(value.strip().rpartition("=")[::2] for value in values))
    is_valid = all(
        d[:1] not in {"", "-"} and d.isprintable() and " " not in d for _, d in pairs
    )
    if not is_valid or len(pairs) > MAX_ENDPOINTS:
        text = say(
            "Give at most {most} machines as MEMBER=DESTINATION, such as "
            "m1=root@host or "
            "m1=ssh://host:2222. Other ssh options belong in its configuration file.",
            most=MAX_ENDPOINTS,
        )
        raise field_error("ssh", "invalid", text)
    return pairs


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
        text = say("Give the machine of {name} with --ssh.", name=name)
        raise field_error("member", "invalid", text)
