"""Validation of member aliases: additional host names on the cluster network."""

import re
from collections.abc import Iterable, Iterator, Mapping

from clusters.core.errors import Problem
from clusters.core.names import default_member_names, instance_name
from clusters.core.provisioning.placement import no_network_message
from clusters.core.request import ClusterRequest, HostCandidate, capabilities_of
from clusters.core.text import Text, say

FIELD = "member_aliases"
MAX_ALIASES = 16
_MAX_LENGTH = 253

# Like DNS names, but with underscores: Compose accepts them, hostnames do not.
_NAME = re.compile(r"[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?")


def is_alias(name: str) -> bool:
    """Return whether the name is a valid alias, not localhost or an IP address."""
    labels = name.split(".")
    is_valid = len(name) <= _MAX_LENGTH and all(map(_NAME.fullmatch, labels))
    return is_valid and name.lower() != "localhost" and not labels[-1].isdigit()


def get_default_names(members: Iterable[str], cluster: str) -> set[str]:
    """Return the names that the members and their containers have by default."""
    return {name for m in members for name in (m, instance_name(cluster, m))}


def alias_problems(
    request: ClusterRequest, candidates: Mapping[str, HostCandidate]
) -> Iterator[Problem]:
    """Yield problems for aliases that are invalid or name another member."""
    if not request.member_aliases:
        return
    capabilities = capabilities_of(
        candidates[host] for host in request.hosts if host in candidates
    )
    if not capabilities.networks:
        yield _problem("aliases_on_processes", no_network_message(capabilities))
    count = request.size + request.extra_members
    members = request.member_names or default_member_names(max(0, min(count, 99)))
    for member, aliases in request.member_aliases.items():
        if member not in members:
            text = say("There is no member named {name}.", name=member[:60])
            yield _problem("alias_of_nobody", text)
        if len(aliases) > MAX_ALIASES:
            text = say(
                "A member can have at most {most} additional names.", most=MAX_ALIASES
            )
            yield _problem("aliases_too_many", text)
        others = get_default_names((m for m in members if m != member), request.name)
        for alias in aliases[:MAX_ALIASES]:
            yield from _single_alias_problems(alias, others)


def _single_alias_problems(alias: str, others: set[str]) -> Iterator[Problem]:
    if not is_alias(alias):
        text = say("“{name}” is not a valid container name.", name=alias[:60])
        yield _problem("alias_invalid", text)
    elif alias.lower() in others:
        text = say("Another member is already named {name}.", name=alias)
        yield _problem("alias_taken", text)


def _problem(code: str, text: Text) -> Problem:
    return Problem(field=FIELD, code=code, text=text)
