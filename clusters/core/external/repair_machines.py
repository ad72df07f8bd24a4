"""The machines of a repair: their names, and the addresses that scripts may dial."""

import re
from collections.abc import Callable, Iterable, Sequence

from clusters.core.errors import Problem, SpecError
from clusters.core.external import client_scripts
from clusters.core.external.machine_scripts import Machine
from clusters.core.external.manual_steps import Script, name_voters
from clusters.core.external.members import ExternalMember, member_specs
from clusters.core.external.repair_source import RepairSource
from clusters.core.external.restore_targets import INSTALLERS, RestoreTarget
from clusters.core.external.snapshots import is_behind_proxy
from clusters.core.text import Text, say

_URL = re.compile(r"https?://[\w.:\[\]%-]+/?", re.ASCII)


class Machines:
    """The members by printable name; endpoints stand in for unknown voters."""

    def __init__(self, source: RepairSource, target: RestoreTarget) -> None:
        self.source, self._target = source, target
        self.installer = INSTALLERS[target.installer]
        named = name_voters(source.members)
        self.are_known = bool(named)
        self.voters = named or {
            url: ExternalMember(id="", name="", endpoint=url)
            for url in source.endpoints
        }
        listed = () if is_behind_proxy(source.members) else source.members
        self.members = self.voters | {
            spec.name: member
            for spec, member in zip(member_specs(listed), listed, strict=True)
            if member not in named.values()
        }

    def find(self, text: str, among: Iterable[str]) -> str:
        """Return the name of the member with this name, ID or endpoint."""
        members = {name: self.members[name] for name in among}
        if text in members:
            return text
        found = [n for n, m in members.items() if text in {m.id, m.name, m.endpoint}]
        if not text or len(found) != 1:
            raise _invalid(say("Choose one of: {names}.", names=", ".join(members)))
        return found[0]

    def choose(self, texts: Sequence[str]) -> list[str]:
        """Return the voters to restore, in the cluster's order."""
        found = {self.find(text, self.voters) for text in texts}
        if len(found) > 1 and (self.installer.reset_program or not self.are_known):
            raise _invalid(say("Choose only one member. The others join afterwards."))
        return [name for name in self.voters if name in found]

    def ranked(self) -> list[str]:
        """Return the voters: the most advanced, then the silent, then the damaged."""
        source = self.source
        unfit = {*source.damaged, *source.given_up}

        def rank(name: str) -> tuple[bool, int]:
            key = self.voters[name].id
            return key in unfit, -source.answering.get(key, -1)

        return sorted(self.voters, key=rank)

    def urls(self, names: Iterable[str]) -> list[str]:
        """Return the members' client URLs, but none that would give up TLS."""
        members = [self.members[name] for name in names]
        urls = [url for m in members for url in (*m.client_urls, m.endpoint)]
        given = self.source.endpoints
        if given and all(url.startswith("https:") for url in given):
            urls = [url for url in urls if url.startswith("https:")]
        return list(dict.fromkeys(filter(_URL.fullmatch, urls)))

    def client(self, names: Iterable[str]) -> list[str]:
        lines = client_scripts.client_lines(self.installer, self.urls(names))
        return [*self.source.client_setup, *lines]

    def connect(
        self, names: Iterable[str], *, cluster_id: str = "", old_id: str = ""
    ) -> list[str]:
        """Return lines that point etcdctl at one of the members that has a quorum."""
        return [*self.client(names), *client_scripts.connect_lines(cluster_id, old_id)]

    def each(
        self, names: Iterable[str], build: Callable[[Machine], str]
    ) -> tuple[Script, ...]:
        program = self.installer.reset_program
        data = self._target.data_dir or f"/var/lib/rancher/{program}/server/db/etcd"
        built = (
            Script(name, build(Machine(name, self.members[name], self.installer, data)))
            for name in names
        )
        return tuple(script for script in built if script.text)


def _invalid(text: Text) -> SpecError:
    return SpecError([Problem(field="member", code="invalid", text=text)])
