"""The machines of a repair: their names, and the addresses that scripts may dial."""

import re
import shlex
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from urllib.parse import urlsplit

from clusters.core.errors import field_error
from clusters.core.external import client_scripts, data_scripts
from clusters.core.external.machine_scripts import Machine
from clusters.core.external.members import ExternalMember, member_specs
from clusters.core.external.snapshots import OPENSHIFT, is_behind_proxy
from clusters.core.repair.manual_steps import (
    REPAIR_NOTES,
    Script,
    name_voters,
)
from clusters.core.repair.repair_source import RepairSource
from clusters.core.repair.restore_targets import INSTALLERS, RestoreTarget
from clusters.core.text import Text, say, sentences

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
        for name, member in self.voters.items():
            if not (member.client_urls or member.endpoint):
                self._match_endpoint(name)

    def _match_endpoint(self, name: str) -> None:
        """A cluster that restarted empty has no client URL of a member that is down."""
        hosts = self.get(name).hosts
        urls = [url for url in self._list_spare() if urlsplit(url).hostname in hosts]
        if len(urls) == 1:
            member = replace(self.members[name], endpoint=urls[0])
            self.voters[name] = self.members[name] = member

    def _list_spare(self) -> list[str]:
        """Return the endpoints that belong to no member."""
        taken, given = self.urls(self.members), self.source.endpoints
        return [url for url in given if _URL.fullmatch(url) and url not in taken]

    @property
    def has_scripts(self) -> bool:
        """Whether scripts may change the machines."""
        return self.installer.has_scripts and self.source.application != OPENSHIFT

    def add_endpoint(self, url: str) -> None:
        """Let it stand for a machine, unless it is a member's or is no endpoint."""
        if _URL.fullmatch(url) and url not in self.urls(self.members):
            self.members.setdefault(url, ExternalMember(id="", name="", endpoint=url))

    def add_former_voter(self, text: str) -> None:
        """Let a member that is no voter, or an unlisted endpoint, be restored onto."""
        if text in self.source.endpoints:
            self.add_endpoint(text)
        if text in self.members:
            self.voters.setdefault(text, self.members[text])

    def find(self, text: str, among: Iterable[str], field: str = "member") -> str:
        """Return the name of the member with this name, ID or endpoint."""
        members = {name: self.members[name] for name in among}
        if text in members:
            return text
        found = [
            name
            for name, one in members.items()
            if text in {one.id, one.name, one.endpoint, *one.client_urls}
        ]
        if not text or len(found) != 1:
            choices = say("Choose one of: {names}.", names=", ".join(members))
            raise field_error(field, "invalid", choices)
        return found[0]

    def choose(self, texts: Sequence[str]) -> list[str]:
        """Return the voters to restore, in the cluster's order."""
        found = {self.find(text, self.voters) for text in texts}
        if len(found) > 1 and (self.installer.reset_program or not self.are_known):
            text = say("Choose only one member. The others join afterwards.")
            raise field_error("member", "invalid", text)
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
        names = list(names)
        urls = self.urls(names) or (self._list_spare() if names else [])
        lines = client_scripts.client_lines(self.installer, urls)
        return [*self.source.client_setup, *lines]

    def connect(
        self, names: Iterable[str], *, cluster_id: str = "", old_id: str = ""
    ) -> list[str]:
        """Return lines that point etcdctl at one of the members that has a quorum."""
        return [*self.client(names), *client_scripts.connect_lines(cluster_id, old_id)]

    def each(
        self, names: Iterable[str], build: Callable[[Machine], str]
    ) -> tuple[Script, ...]:
        built = (Script(name, build(self.get(name))) for name in names)
        return tuple(script for script in built if script.text)

    def get(self, name: str) -> Machine:
        return Machine(name, self.members[name], self.installer, self._target.data_dir)

    def list_notes(self) -> tuple[Text, ...]:
        return REPAIR_NOTES if self.has_scripts else ()

    def describe_stop(self, text: Text) -> Text:
        """Add how etcd is stopped, and kept off."""
        if self.installer.stop:
            return sentences(text, say("The step that adds the member undoes this."))
        how = say(
            "Stop etcd yourself when told to. With systemd, run “systemctl disable "
            "--now UNIT”. With Docker, run “docker update --restart=no NAME” and stop "
            "the container. Undo that when you start the member again."
        )
        return sentences(text, how)

    def describe_not_kept(self, name: str, *, is_listed: bool = True) -> str:
        """Once the cluster no longer lists a member, only its endpoint names it."""
        given = (url for url in self.urls([name]) if url in self.source.endpoints)
        keep = name if is_listed else next(given, name)
        return data_scripts.describe_not_kept(self.format_steps_command(keep=keep))

    def format_repair_command(
        self, names: Iterable[str], flags: Iterable[str] = ()
    ) -> str:
        """Return `etcdpanel repair` for these machines; "" if it cannot change them."""
        if not self.has_scripts:
            return ""
        words = ["--cluster"] * any(not one.endpoint for one in self.members.values())
        for machine in map(self.get, names):
            host = next(iter(machine.hosts), "DESTINATION")
            words += [
                "--ssh",
                f"{machine.label}={host}" if machine.member.name else host,
            ]
        words += flags
        return f"etcdpanel repair {self.source.connection} {shlex.join(words)}"

    def format_steps_command(self, keep: str = "") -> str:
        """Return the command that prints steps; with `keep`, those that restore it."""
        source, target = self.source, self._target
        words = [f"--installer={target.installer}"]
        if target.data_dir != self.installer.data_dir:
            words.append(f"--data-dir={target.data_dir}")
        words += [f"--keep={keep}"] if keep else []
        command = f"diagnose {source.connection}"
        if source.cluster:
            command = f"cluster repair-commands {source.cluster}"
        return f"etcdpanel {command} {shlex.join(words)}"
