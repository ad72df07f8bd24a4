"""The machines of a repair by hand, and their names and addresses as shell words."""

import re
import shlex
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from urllib.parse import urlsplit

from clusters.core.errors import field_error
from clusters.core.etcd.password_prompt import ASK_PASSWORD
from clusters.core.external.etcdctl_flags import variable_name
from clusters.core.external.members import ExternalMember, member_specs
from clusters.core.external.snapshots import OPENSHIFT, is_behind_proxy
from clusters.core.repair.manual_steps import as_word, digest, name_voters
from clusters.core.repair.repair_source import RepairSource
from clusters.core.repair.restore_targets import (
    INSTALLERS,
    NAME_PLACEHOLDER,
    RestoreTarget,
)
from clusters.core.text import NOTHING, Text, say

_HOST = re.compile(r"://(?:\[([\w:.]+)\]|(\w[\w.-]*))", re.ASCII)
_CREDENTIALS = ("--cacert", "--cert", "--key", "--user")
_ASK_NAME = '"${MEMBER_NAME:?Set it to the --name of this member.}"'
_ASK_PEERS = '"${PEER_URLS:?}"'
_URL = re.compile(r"https?://[\w.:\[\]%-]+/?", re.ASCII)

# By a member's old client URL: shell text that expands to the one that it has now.
Moves = Mapping[str, str]
NO_MOVES: Moves = frozendict()


def url_variable(number: int) -> str:
    """Return the variable with the client URL of the member that joins as `number`."""
    return f"CLIENT_URL_{number}"


def _format_urls(urls: Sequence[str], moves: Moves) -> str:
    if moves.keys().isdisjoint(urls):
        return shlex.quote(",".join(urls))
    return ",".join(moves.get(url) or shlex.quote(url) for url in urls)


def _list_hosts(member: ExternalMember) -> list[str]:
    urls = " ".join(member.peer_urls) or member.endpoint
    return [ipv6 or host for ipv6, host in _HOST.findall(urls)]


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
        hosts = _list_hosts(self.members[name])
        urls = [url for url in self._list_spare() if urlsplit(url).hostname in hosts]
        if len(urls) == 1:
            member = replace(self.members[name], endpoint=urls[0])
            self.voters[name] = self.members[name] = member

    def _list_spare(self) -> list[str]:
        """Return the endpoints that belong to no member."""
        taken, given = self._list_all_urls(self.members), self.source.endpoints
        return [url for url in given if _URL.fullmatch(url) and url not in taken]

    @property
    def has_scripts(self) -> bool:
        """Whether scripts may change the machines."""
        return not self.installer.reset_program and self.source.application != OPENSHIFT

    def add_endpoint(self, url: str) -> None:
        """Let it stand for a machine, unless it is a member's or is no endpoint."""
        if _URL.fullmatch(url) and url not in self._list_all_urls(self.members):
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

    def _list_all_urls(self, names: Iterable[str]) -> list[str]:
        """Return the members' client URLs, but none that would give up TLS."""
        members = [self.members[name] for name in names]
        urls = [url for m in members for url in (m.endpoint, *m.client_urls)]
        given = self.source.endpoints
        if given and all(url.startswith("https:") for url in given):
            urls = [url for url in urls if url.startswith("https:")]
        return list(dict.fromkeys(filter(_URL.fullmatch, urls)))

    def list_urls(self, names: Iterable[str]) -> list[str]:
        """Return one client URL for each member, or else the endpoints of none."""
        urls = [url for name in names for url in self._list_all_urls([name])[:1]]
        return list(dict.fromkeys(urls)) or self._list_spare() or ["CLIENT_URL"]

    @property
    def old_folder(self) -> str:
        """The name for old data. It is fixed, so that a repeated step moves nothing."""
        return f"before-repair-{digest(sorted(m.id for m in self.members.values()))}"

    def name_file(self, name: str) -> str:
        """Return a file name that no other member has."""
        word, taken = as_word(name), ["cluster", *map(as_word, self.members)]
        return word if taken.count(word) == 1 else f"{word}-{digest(name)}"

    def format_name(self, name: str) -> str:
        own = self.members[name].name
        return shlex.quote(own) if own and own.isprintable() else _ASK_NAME

    def format_peers(self, name: str, prefix: str = "") -> str:
        """Return its peer URLs, each after the prefix."""
        urls = ",".join(prefix + url for url in self.members[name].peer_urls)
        return shlex.quote(urls) if urls and urls.isprintable() else prefix + _ASK_PEERS

    def describe_unknown(self, name: str) -> Text:
        if (
            self.format_name(name) != _ASK_NAME
            and self.format_peers(name) != _ASK_PEERS
        ):
            return NOTHING
        return say(
            "First export MEMBER_NAME and PEER_URLS, with the name and the advertised "
            "peer URL from this member's settings."
        )

    def format_data_dir(self, name: str) -> str:
        """A name that the cluster reports must not lead out of the data directory."""
        own = self.members[name].name
        word = _ASK_NAME if "/" in own or own in {".", ".."} else self.format_name(name)
        parts = self._target.data_dir.split(NAME_PLACEHOLDER)
        return word.join(part and shlex.quote(part) for part in parts)

    @property
    def _flags(self) -> dict[str, str]:
        words = (word.partition("=") for word in shlex.split(self.source.connection))
        return {flag: value for flag, _, value in words}

    @property
    def user(self) -> str:
        return self._flags.get("--user", "")

    def format_login(self, *more: str) -> str:
        """Return the lines that give etcdctl the connection's credentials."""
        exports = (
            f"export {variable_name(flag)}={shlex.quote(value)}"
            for flag, value in self._flags.items()
            if flag in _CREDENTIALS
        )
        return "\n".join([*exports, *more, *[ASK_PASSWORD] * bool(self.user)])

    def find_client_urls(self, name: str) -> list[str]:
        """Return where a member that is added again was, its endpoint first."""
        spare = self._list_spare()
        urls = self._list_all_urls([name]) or (spare if len(spare) == 1 else [])
        return sorted(urls, key=lambda url: url not in self.source.endpoints)

    def find_moves(self, names: Sequence[str]) -> Moves:
        """Let the members that join in this order have other addresses afterwards."""
        return {
            url: f'"${{{url_variable(number)}:-{url}}}"'
            for number, name in enumerate(names, 1)
            for url in self.find_client_urls(name)
        }

    @staticmethod
    def format_etcdctl(
        urls: Sequence[str], *words: str, moves: Moves = NO_MOVES
    ) -> str:
        """Use the variable, since etcdctl refuses the flag if the user has set it."""
        endpoints = _format_urls(urls, moves)
        return f"ETCDCTL_ENDPOINTS={endpoints} etcdctl {' '.join(words)}"

    def _format_connection(self, urls: Sequence[str], moves: Moves) -> str:
        others = (f"{f}={v}" for f, v in self._flags.items() if f != "--endpoints")
        return f"--endpoints={_format_urls(urls, moves)} {shlex.join(others)}".rstrip()

    def format_command(self, command: str, *flags: str, moves: Moves = NO_MOVES) -> str:
        """Return an `etcdpanel` command that dials every member."""
        lacks_endpoint = any(not one.endpoint for one in self.members.values())
        words = shlex.join([*["--cluster"] * lacks_endpoint, *flags])
        connection = self.source.connection
        given = self._flags.get("--endpoints", "").split(",")
        urls = [url if "://" in url else f"http://{url}" for url in given]
        if not moves.keys().isdisjoint(urls):
            connection = self._format_connection(urls, moves)
        return f"etcdpanel {command} {connection} {words}".rstrip()

    def format_set_connection(self, urls: Sequence[str], moves: Moves) -> str:
        command = f"etcdpanel cluster set-connection {shlex.quote(self.source.cluster)}"
        return f"{command} {self._format_connection(urls, moves)}"

    def list_current_endpoints(self, name: str) -> list[str]:
        """Return the endpoints, with that of a member that has joined elsewhere."""
        spare = self._list_spare()
        kept = [url for url in self.source.endpoints if url not in spare]
        own = self._list_all_urls([name])
        if {*own} & {*kept} or not own:
            return list(self.source.endpoints)
        # Of several spare endpoints, nobody knows which one it has replaced.
        return [*(kept if len(spare) == 1 else self.source.endpoints), own[0]]

    def format_repair_command(self, names: Iterable[str], *flags: str) -> str:
        """Return `etcdpanel repair` for these machines and for those left out.

        It is "" if it cannot change them.
        """
        left_out = self.source.left_out
        members = {n: self.members[n] for n in names if n not in left_out}
        members.update(left_out)
        hosts = {n: [*_list_hosts(m), "DESTINATION"][0] for n, m in members.items()}
        named = {f"{n}={hosts[n]}": hosts[n] for n in members if members[n].name}
        # A member that has not started is on the machine of one that was left out.
        rest = (hosts[n] for n, m in members.items() if not (m.id and left_out))
        routes = [*named, *(host for host in rest if host not in named.values())]
        words = [word for route in dict.fromkeys(routes) for word in ("--ssh", route)]
        return self.format_command("repair", *words, *flags) if self.has_scripts else ""

    def format_steps_command(self, keep: str = "") -> str:
        """Return the command that prints steps; with `keep`, those that restore it."""
        source, target = self.source, self._target
        words = [f"--installer={target.installer}"]
        if target.data_dir != self.installer.data_dir:
            words.append(f"--data-dir={target.data_dir}")
        words += [f"--keep={keep}"] if keep else []
        if not source.cluster:
            return self.format_command("diagnose", *words)
        arguments = shlex.join([source.cluster, *words])
        return f"etcdpanel cluster repair-commands {arguments}"
