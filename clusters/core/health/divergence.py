"""Describe members whose data differ, and how to find the right copy.

A majority proves nothing: members that restart without their data agree with each
other, and outvote the only good copy. So the advice never names a member to replace.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from types import MappingProxyType
from typing import NamedTuple

from clusters.core.etcd.etcdctl_line import EtcdctlLine
from clusters.core.health.issue import HealthIssue, IssueCode
from clusters.core.health.revisions import Positions
from clusters.core.text import NOTHING, Text, join_sentences, say, say_count

COMPARE_FIRST = say(
    "Replace no member yet: even a majority can be wrong, as after a restart without "
    "its data. Stop the clients that write, save a snapshot of each member, and "
    "compare their keys."
)
_EXPORT_PASSWORD = say("Export the password as ETCDCTL_PASSWORD to run the commands.")
_FILE_NAME = re.compile(r"(?!\d+$)\w[\w.-]*", re.ASCII)  # --redact would miss digits


class Divergence(NamedTuple):
    """How the members' data differ.

    By their hashes, `members` differ from the majority, or the data has `no_majority`.
    `positions` has the members with unequal revisions, by name.
    """

    members: Sequence[str] = ()
    no_majority: bool = False
    positions: Positions = MappingProxyType({})

    @property
    def is_found(self) -> bool:
        return bool(self.members or self.no_majority or self.positions)

    def describe(self) -> Text:
        if self.positions:
            positions = sorted(self.positions.items())
            return say(
                "The members' data differ: at the same Raft index, their revisions are "
                "{revisions}.",
                revisions=", ".join(f"{one.revision} ({n})" for n, one in positions),
            )
        if self.no_majority or not self.members:
            return say(
                "The members' data differ, and no majority shows which copy is correct."
            )
        return say_count(
            len(self.members),
            "The data of {names} differs from the majority, and clients can read it.",
            "The members {names} have data that differs from the majority, and "
            "clients can read it.",
            names=", ".join(self.members),
        )


NO_DIVERGENCE = Divergence()


def find_divergence_issues(
    found: Divergence, etcdctl: Mapping[str, str], repair: Text, *, wants_login: bool
) -> Iterator[HealthIssue]:
    """Yield the issue. `repair` is what to do once the user knows the right copy."""
    if found.is_found:
        yield HealthIssue(
            code=IssueCode.DIFFERS,
            what=found.describe(),
            do=join_sentences(
                COMPARE_FIRST,
                _EXPORT_PASSWORD if wants_login else NOTHING,
                repair,
                say("Finally, take a snapshot, which compares the members again."),
            ),
            commands=comparison_commands(etcdctl),
        )


def comparison_commands(etcdctl: Mapping[str, str]) -> tuple[str, ...]:
    """Save and compare the members' data, given an etcdctl for each one by name."""
    files = {
        name if _FILE_NAME.fullmatch(name) else f"member+{number}": command
        for number, (name, command) in enumerate(etcdctl.items(), 1)
    }
    build = partial(EtcdctlLine.build, has_endpoints=True)
    return (
        # The folder is private, and a later run overwrites no earlier copy.
        "folder=$(mktemp -d compare.XXXXXX)",
        *(build(f'snapshot save "$folder"/{name}.db', files[name]) for name in files),
        f"etcdpanel diagnose {' '.join(f'$folder/{name}.db' for name in files)}",
    )
