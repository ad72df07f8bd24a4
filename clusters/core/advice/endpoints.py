"""Name the causes of endpoints that fail, or that some clients cannot use."""

import re
import shlex
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from enum import Enum, auto
from types import MappingProxyType
from typing import NamedTuple

from clusters.core.cluster_finding import Finding, Remedy, Severity
from clusters.core.etcd.etcdctl_line import EtcdctlLine
from clusters.core.external.endpoint_errors import (
    CHECK_INITIAL_CLUSTER,
    NOT_CONNECTED,
    OTHER_CLUSTER,
    SILENT,
)
from clusters.core.external.member_health import CheckedMember
from clusters.core.external.members import ExternalMember
from clusters.core.external.summary import ExternalCheckResult, is_silent
from clusters.core.external.survey import EndpointAnswer
from clusters.core.text import Text, say

_WAITS = say(
    "A member that has just started answers no client until it has a quorum. Start "
    "the other members that still have their data."
)
_WAS_ADDED = say(
    "After etcdctl member add, the quorum counts the new member, also if it never "
    "started. Run diagnose on the data directory, which shows that and any damage."
)
CHECK_PEERS = say(
    "Running members may be unable to connect to each other. Check the firewall of "
    "the peer ports, name resolution, any HTTP_PROXY in etcd's environment, and the "
    "peer certificates: each must be current, be signed by the peer CA and name its "
    'member\'s address. etcd logs a bad one as "rejected connection".'
)
STALE_PEER_URL = say(
    "If an address has changed, the stored peer URL is wrong: etcd reads "
    "--initial-cluster only at its first start. Bring the address back or, with a "
    "quorum, run etcdctl member update."
)
OUT_OF_FILES = say(
    "Leaked client connections may have used up its file descriptors. Its "
    "--metrics-url shows that."
)
_OTHER_DATA = say(
    "It also hangs if the others have restarted without their data. Before you replace "
    "it, compare the data: etcdpanel repair does that, and restarts it if that "
    "is safe. For the steps by hand, name it with --member."
)
_IS_SLOW = say(
    "A slow disk or an overloaded machine delays every answer. To wait longer, add "
    "--command-timeout=15s."
)
_IS_FROZEN = say(
    "The process may be frozen, or wait for a database that another process has "
    "locked. A load balancer may have no member to forward to."
)
_THIS_MACHINE = re.compile(
    r"\w+://(localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1?\])(:\d*)?/?"
)


class Gateway(Enum):
    """How a member answers a request for etcd's JSON API."""

    ON = auto()
    OFF = auto()
    FAILING = auto()
    REFUSES_NAME = auto()


class SlowAnswers(NamedTuple):
    """By URL, the `seconds` of a second attempt, after the first hit the `timeout`.

    They are None for a member that stayed silent, but whose metrics can be read.
    """

    timeout: float = 0
    seconds: Mapping[str, float | None] = MappingProxyType({})


def judge_endpoints(
    answers: Sequence[EndpointAnswer],
    check: ExternalCheckResult,
    leaderless: Collection[str],
) -> Iterator[Finding]:
    """Yield one finding for all `answers` with the same problem."""
    problems = {str(a.problem): a.problem for a in answers if a.problem}.values()
    for code in dict.fromkeys(problem.code for problem in problems):
        first, *others = (problem for problem in problems if problem.code == code)
        evidence, advice = [other.text for other in others], [first.advice]
        if code == OTHER_CLUSTER and (found := _separate_clusters(check)):
            yield found
            continue
        if code == SILENT:
            evidence += (
                say("The metrics of {url} report no leader.", url=url)
                for url in sorted(leaderless)
            )
            advice = explain_silence(check, is_leaderless=bool(leaderless))
        remedies = tuple(Remedy(text=one) for one in advice)
        yield Finding(
            code=code, text=first.text, evidence=tuple(evidence), remedies=remedies
        )


def explain_silence(check: ExternalCheckResult, *, is_leaderless: bool) -> list[Text]:
    """Return why a port accepts connections but does not answer, likeliest first."""
    down = [a for a in check.answers if a.problem and a.problem.code != SILENT]
    peers = [CHECK_PEERS, STALE_PEER_URL]
    causes = [_WAITS, _WAS_ADDED, *peers]
    if check.serving:
        causes = peers
    elif len(check.answers) > 2 * len(down) + 1:  # enough members run for a quorum
        causes = [*peers, _WAITS, _WAS_ADDED]
    return causes if is_leaderless else [*causes, _IS_SLOW, OUT_OF_FILES, _IS_FROZEN]


def _separate_clusters(check: ExternalCheckResult) -> Finding | None:
    """Return a finding if an endpoint is a cluster by itself."""
    answered = [a for a in check.answers if a.report.cluster_id]
    if not (alone := [a.url for a in answered if len(a.report.members) == 1]):
        return None
    if_meant = say("If they are meant to be separate, diagnose each by itself.")
    advice, is_each_alone = (
        [if_meant, CHECK_INITIAL_CLUSTER],
        len(alone) == len(answered),
    )
    return Finding(
        code=OTHER_CLUSTER,
        severity=Severity.CRITICAL if is_each_alone else Severity.WARNING,
        text=say("These endpoints are separate clusters, each with its own data."),
        cause=say(
            "Each of these is a cluster of one member: {urls}.", urls=", ".join(alone)
        ),
        evidence=tuple(a.problem.text for a in check.foreign if a.problem),
        remedies=tuple(Remedy(text=one) for one in advice),
    )


def judge_blocked_urls(
    blocked: Sequence[EndpointAnswer], advertised: Collection[str]
) -> Iterator[Finding]:
    """Report the client URLs of running members that cannot be reached from here."""
    problems = {answer.url: answer.problem for answer in blocked if answer.problem}
    own = [
        p for u, p in problems.items() if u in advertised and p.code in NOT_CONNECTED
    ]
    if own:
        advice = (
            say(
                "Give --endpoints the addresses at which you reach the members, such "
                "as the published ports of their containers."
            ),
            say(
                "Clients that use the member list, as Patroni does, fail from here "
                "too. For them, correct --advertise-client-urls."
            ),
        )
        yield Finding(
            code="advertised_url_unreachable",
            severity=Severity.INFO,
            text=say("Members advertise client URLs that cannot be reached from here."),
            evidence=tuple(problem.text for problem in own),
            remedies=tuple(Remedy(text=one) for one in advice),
        )
    for problem in (one for one in problems.values() if one not in own):
        do = say(
            "Check the address, any firewall or port forwarding, and its "
            "--listen-client-urls. If those are right, its log says why it does not "
            "serve."
        )
        more = (_IS_SLOW, OUT_OF_FILES, _OTHER_DATA) if problem.code == SILENT else ()
        cause = say("The member runs: other members hear from it.")
        yield Finding(
            code=problem.code,
            text=problem.text,
            cause=cause,
            remedies=tuple(Remedy(text=one) for one in (do, *more)),
        )


def judge_local_urls(members: Iterable[ExternalMember]) -> Iterator[Finding]:
    """Report members that answer at another address, but advertise only localhost."""
    urls = [
        url
        for one in members
        if one.endpoint and not _THIS_MACHINE.fullmatch(one.endpoint)
        if all(map(_THIS_MACHINE.fullmatch, one.client_urls))
        for url in one.client_urls
    ]
    if urls:
        do = say("Set --advertise-client-urls to the address at which clients connect.")
        yield Finding(
            code="advertised_url_local",
            severity=Severity.INFO,
            text=say(
                "Members advertise only local client URLs: {urls}.",
                urls=", ".join(urls),
            ),
            cause=say(
                "Clients that use the member list, as Patroni does, then connect to "
                "their own machine."
            ),
            remedies=(Remedy(text=do),),
        )


def judge_peer_urls(members: Sequence[ExternalMember]) -> Iterator[Finding]:
    """Report a member that alone has other addresses for peers than for clients.

    Each start publishes the client URLs anew, but not the peer URLs.
    """
    hosts = [(m, _find_ips(m.peer_urls), _find_ips(m.client_urls)) for m in members]
    is_usual = any(peers & clients for _, peers, clients in hosts)
    for one, peers, clients in hosts if is_usual else ():
        if len(peers) == len(clients) == 1 and peers != clients:
            urls = ",".join(one.peer_urls)
            new = shlex.quote(urls.replace(min(peers), min(clients)))
            line = EtcdctlLine.build(f"member update {one.id} --peer-urls={new}")
            do = say("If its address has changed, update the member list.")
            yield Finding(
                code="peer_url_differs",
                severity=Severity.INFO,
                text=say(
                    "The peer URL of {name} has another address than its client URL: "
                    "{urls}.",
                    name=one.name,
                    urls=urls,
                ),
                cause=say("A member that the others cannot dial may still serve."),
                remedies=(Remedy(text=do, commands=(line,)),),
            )


def _find_ips(urls: Iterable[str]) -> set[str]:
    remote = (url for url in urls if not _THIS_MACHINE.fullmatch(url))
    return {ip for url in remote for ip in re.findall(r"//([\d.]+|\[.+\]):", url)}


def find_blocked(
    check: ExternalCheckResult,
    connected: Mapping[str, bool],
    heard_by_leader: Collection[int] | None,
    advertised: Collection[str],
) -> list[EndpointAnswer]:
    """Return the failed answers that are no evidence that their member is down."""
    leaders = {m.report.leader_id for m in check.members if m.report and m.serves}
    # Then some advertised URL fails although its member runs.
    quorum_needs_unreached_member = 2 * (check.serving or 0) <= len(check.voters)

    def is_blocked(member: CheckedMember, answer: EndpointAnswer) -> bool:
        code, key = answer.problem.code if answer.problem else "", int(member.id, 16)
        if not leaders or member.report or not is_silent(answer):
            return False
        if key in leaders or heard_by_leader is not None:
            return key in {*leaders, *(heard_by_leader or ())}
        # A frozen process stays connected, as does a machine without power for minutes.
        is_guessed = member.url in advertised and quorum_needs_unreached_member
        return code in NOT_CONNECTED and connected.get(member.id, is_guessed)

    answers = {answer.url: answer for answer in check.answers}
    dialed = (member for member in check.members if member.url in answers)
    return [answers[m.url] for m in dialed if is_blocked(m, answers[m.url])]


def judge_slow_answers(slow: SlowAnswers) -> Iterator[Finding]:
    timeout = slow.timeout
    seconds = {url: took for url, took in slow.seconds.items() if took is not None}
    if not seconds:
        return
    advice = (
        say(
            "The usual causes are a slow disk, an overloaded machine, a "
            'defragmentation and very large requests. etcd logs each as "took too '
            'long".'
        ),
        say("To wait longer, add --command-timeout=15s."),
    )
    yield Finding(
        code="endpoint_slow",
        severity=Severity.WARNING if max(seconds.values()) > timeout else Severity.INFO,
        text=say("A member did not answer within {seconds} s.", seconds=f"{timeout:g}"),
        evidence=tuple(
            say(
                "{url} answered a second attempt within {seconds} s.",
                url=url,
                seconds=f"{took:.1f}",
            )
            for url, took in seconds.items()
        ),
        remedies=tuple(Remedy(text=one) for one in advice),
    )


def judge_gateways(by_name: Mapping[str, Gateway]) -> Iterator[Finding]:
    """These are information, because clients that use gRPC need no gateway."""
    affected = say(
        "Clients that use HTTP and JSON under /v3, such as Patroni, APISIX and curl, "
        "fail. Those that use gRPC, such as etcdctl and Kubernetes, are not affected."
    )
    if off := [name for name, one in by_name.items() if one is Gateway.OFF]:
        do = say(
            "If you have such clients, turn on enable-grpc-gateway. Before etcd 3.5, "
            "--config-file turns it off unless the file sets it."
        )
        yield Finding(
            code="gateway_off",
            severity=Severity.INFO,
            text=say(
                "The gRPC gateway is off, so /v3 answers 404: {names}.",
                names=", ".join(off),
            ),
            cause=affected,
            remedies=(Remedy(text=do, options={"enable_grpc_gateway": "true"}),),
        )
    if failing := [name for name, one in by_name.items() if one is Gateway.FAILING]:
        do = say(
            "The gateway connects to its own member with the certificate of "
            "--cert-file. Issue that with the extended key usage clientAuth too, from "
            "a CA in --trusted-ca-file."
        )
        yield Finding(
            code="gateway_failing",
            severity=Severity.INFO,
            text=say(
                "The gRPC gateway cannot reach its own member: {names}.",
                names=", ".join(failing),
            ),
            cause=affected,
            remedies=(Remedy(text=do),),
        )
    if refusing := [n for n, one in by_name.items() if one is Gateway.REFUSES_NAME]:
        do = say(
            "Give such clients a certificate without a common name (CN), and a user "
            "with a password."
        )
        yield Finding(
            code="gateway_refuses_name",
            severity=Severity.INFO,
            text=say(
                "With authentication on, the gRPC gateway refuses this client "
                "certificate, because it has a common name: {names}.",
                names=", ".join(refusing),
            ),
            cause=affected,
            remedies=(Remedy(text=do),),
        )
