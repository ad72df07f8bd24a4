"""Make the commands of a report work in the user's shell, without a panel."""

import shlex
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

from clusters.core.advice.space_risks import ABOUT_SPACE
from clusters.core.cluster_finding import Finding, Remedy, RemedyKind
from clusters.core.diagnose.observation import Observation
from clusters.core.diagnose.option_syntax import (
    USE_INSTALLER,
    describe_options,
    is_known_installer,
)
from clusters.core.diagnose.report import Report
from clusters.core.etcd.etcdctl_line import EtcdctlLine
from clusters.core.etcd.password_prompt import ASK_MISSING_PASSWORD
from clusters.core.external.etcdctl_flags import FLAGS, variable_name
from clusters.core.external.examination_rules import can_be_endpoint
from clusters.core.health.issue import IssueCode
from clusters.core.text import Text, join_sentences, say

_SAME_CURE = Remedy(text=say("The cure above resolves this too."))
_ANALYZE = Remedy(
    kind=RemedyKind.ANALYZE_CLUSTER,
    key=RemedyKind.ANALYZE_CLUSTER,
    text=say(
        "To find the keys that fill the database, run diagnose again with --analyze, "
        "before you compact."
    ),
)
_DISARM = Remedy(
    text=say("Then disarm the alarm."), commands=(EtcdctlLine.build("alarm disarm"),)
)


def list_cures_once(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    """Leave out the cures for space that an earlier finding has."""
    done: list[Finding] = []
    for finding in findings:
        remedies = list(finding.remedies)
        if finding.code in ABOUT_SPACE:
            listed = [remedy for one in done for remedy in one.remedies]
            remedies = [r for r in remedies if not r.is_among(listed)] or [_SAME_CURE]
        done.append(replace(finding, remedies=tuple(remedies)))
    return tuple(done)


def for_installer(report: Report, installer: str) -> Report:
    """Give each remedy that sets options the installer's file and syntax."""
    has_alarm = any(one.code == IssueCode.NO_SPACE for one in report.findings)

    def expand(finding: Finding) -> Iterator[Remedy]:
        disarm = [_DISARM] * (has_alarm and finding.code in ABOUT_SPACE)
        for remedy in finding.remedies:
            if not remedy.options:
                yield remedy
            elif remedy.commands and not is_known_installer(installer):  # its flags
                yield replace(remedy, text=join_sentences(remedy.text, USE_INSTALLER))
            else:
                first, *later = describe_options(installer, remedy.options)
                text = join_sentences(remedy.goal or remedy.text, first.text)
                # kubeadm's later step writes to etcd.
                yield from (replace(first, text=text), *disarm, *later)

    findings = (replace(one, remedies=tuple(expand(one))) for one in report.findings)
    return replace(report, findings=tuple(findings))


@dataclass(frozen=True, slots=True)
class Cures:
    """`paths` are the user's TLS files by setting, and `variables` are etcdctl's."""

    seen: Observation
    paths: Mapping[str, str]
    variables: Mapping[str, str]
    installer: str = ""

    def complete(self, report: Report) -> Report:
        """List each cure for space only once, and add the connection flags."""
        is_analyzed = bool(report.analysis)
        listed = list_cures_once(
            replace(one, remedies=tuple(self._adapt(one, is_analyzed=is_analyzed)))
            for one in report.findings
        )
        report = for_installer(replace(report, findings=listed), self.installer)
        findings = tuple(
            replace(one, remedies=tuple(map(self._with_connection, one.remedies)))
            for one in report.findings
        )
        # The lines of a remedy with options belong in a file.
        to_run = (r.commands for one in findings for r in one.remedies if not r.options)
        notes = tuple(self._notes()) if any(to_run) else ()
        return replace(report, findings=findings, notes=notes)

    def format_connection(self) -> str:
        """Return the flags with which `diagnose` and `repair` reach the cluster."""
        settings = self.seen.settings
        flags = {"--endpoints": ",".join(settings.endpoints)} | self._list_flags()
        flags |= {"--server-name": settings.server_name} if settings.server_name else {}
        return shlex.join(f"{flag}={value}" for flag, value in flags.items())

    def _adapt(self, finding: Finding, *, is_analyzed: bool) -> Iterator[Remedy]:
        for remedy in finding.remedies:
            if remedy.kind == RemedyKind.LIST_LEASES:
                yield remedy
                yield from self._lease_remedies()
            elif remedy.kind != RemedyKind.ANALYZE_CLUSTER:
                yield remedy
        if finding.code in ABOUT_SPACE and not is_analyzed:
            yield _ANALYZE

    def _lease_remedies(self) -> Iterator[Remedy]:
        sample, etcdctl = self.seen.load.sample, self._connect(EtcdctlLine.build(""))
        if sample.example:
            line = EtcdctlLine.build(f"lease timetolive --keys {sample.example}")
            text = say("The keys of a lease show which client granted it.")
            yield Remedy(text=text, commands=(line,))
        if sample.is_mostly_unused:
            pattern = rf"^[^[]* TTL({sample.unused_ttl}s),[^[]* keys(\[\])$"
            loop = (
                f"for id in $({etcdctl} lease list | tail -n +2); do\n"
                f'  if {etcdctl} lease timetolive --keys -- "$id" |\n'
                f"    grep -q '{pattern}'\n"
                f'  then {etcdctl} lease revoke -- "$id"; fi\n'
                "done"
            )
            if "--user" in self._list_flags():
                loop = f"{ASK_MISSING_PASSWORD} &&\n{loop}"
            text = say(
                "Once that client is stopped, revoke the leases of {ttl} seconds that "
                "hold no key. A client that still uses one must grant a new one.",
                ttl=sample.unused_ttl,
            )
            yield Remedy(text=text, commands=(loop,))

    def _with_connection(self, remedy: Remedy) -> Remedy:
        return replace(remedy, commands=tuple(map(self._connect, remedy.commands)))

    def _connect(self, line: str) -> str:
        if not isinstance(line, EtcdctlLine):
            return line
        flags, settings = self._list_flags(), self.seen.settings
        # etcdctl refuses a flag whose variable is set too.
        names = ("--endpoints", "--command-timeout", "--write-out", *flags)
        unset = [name for name in map(variable_name, names) if name in self.variables]
        for name, wanted in (("API", "3"), ("PASSWORD", settings.password)):
            if self.variables.get(f"ETCDCTL_{name}", wanted) != wanted:
                unset.append(f"ETCDCTL_{name}")
        if not line.has_endpoints:
            flags = {"--endpoints": ",".join(self._list_endpoints())} | flags
        words = ["env", *(f"-u {name}" for name in unset)] if unset else []
        words += [line.program, *(f"{f}={shlex.quote(v)}" for f, v in flags.items())]
        return " ".join((*words, line.arguments)).rstrip()

    def _list_flags(self) -> dict[str, str]:
        flags = {FLAGS[name][0]: path for name, path in self.paths.items()}
        if "--cert" in flags:
            flags.setdefault("--key", flags["--cert"])
        if self.seen.settings.user and not self._has_login_variable():
            flags["--user"] = self.seen.settings.user
        return flags

    def _has_login_variable(self) -> bool:
        login = f"{self.seen.settings.user}:{self.seen.settings.password}"
        return self.variables.get("ETCDCTL_USER") == login

    def _list_endpoints(self) -> list[str]:
        """Return one for each voter that may serve, the leader's last."""
        seen, urls = self.seen, []
        advertised = {member.id: member.client_urls for member in seen.survey.members}
        blocked = {answer.url for answer in seen.blocked}
        leaders = {report.leader_id for report in seen.serving.values()}
        for one in sorted(seen.health.voters, key=lambda m: int(m.id, 16) in leaders):
            is_balanced = sum(m.url == one.url for m in seen.health.members) > 1
            if one.serves and not is_balanced:
                urls.append(one.url)
            elif one.serves or (one.is_unchecked and not one.is_disconnected):
                own = (url for url in advertised[one.id] if url not in blocked)
                urls += [*filter(can_be_endpoint, own)][-1:]
        urls = urls or [a.url for a in seen.survey.answers if not a.problem]
        secure = [url for url in urls if url.startswith("https:")]  # it cannot mix
        return list(dict.fromkeys(secure or urls or seen.settings.endpoints))

    def _notes(self) -> Iterator[Text]:
        settings = self.seen.settings
        if self._has_login_variable():
            yield say("The commands take the user and password from ETCDCTL_USER.")
        elif settings.user:
            yield say("Export the password as ETCDCTL_PASSWORD to run the commands.")
        if self.seen.evidence.has_authentication:
            yield say("The commands need a user with the root role.")
        if settings.server_name:
            yield say(
                "etcdctl has no --server-name. In its endpoints, use names that are in "
                "the members' certificates."
            )
        if self.seen.survey.is_proxied:
            yield say("Run the commands with the members' endpoints, not the proxy's.")
