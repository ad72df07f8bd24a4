"""Rules about ports that can be reached without TLS or authentication."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from ipaddress import ip_address
from urllib.parse import urlsplit

from clusters.core.checkup.facts import ClusterFacts
from clusters.core.checkup.results import (
    BEHIND_PROXY,
    NO_ANSWER,
    ItemCode,
    Results,
    Unchecked,
)
from clusters.core.cluster_finding import (
    Finding,
    Remedy,
    RemedyKind,
    Severity,
    panel_remedy,
)
from clusters.core.etcd.etcdctl_line import EtcdctlLine
from clusters.core.etcd.flag_releases import as_flag
from clusters.core.text import join_sentences, quote, say

_LISTENERS_UNKNOWN = Unchecked(
    say(
        "All known URLs are on loopback, but the panel cannot see on which addresses "
        "the members listen. Check their --listen-client-urls."
    ).or_standalone(
        say("The members may listen beyond loopback. Check their --listen-client-urls.")
    )
)
# Its own subject, so that ignoring the milder finding does not hide this one.
_OLD_ENGINE = "loopback before Docker Engine 28"
_CLIENT_TLS = {
    "listen_client_urls": "https://…",
    "advertise_client_urls": "https://…",
    "cert_file": "server.crt",
    "key_file": "server.key",
}
_PEER_TLS = {
    "listen_peer_urls": "https://…",
    "peer_cert_file": "peer.crt",
    "peer_key_file": "peer.key",
    "peer_client_cert_auth": "true",
    "peer_trusted_ca_file": "ca.crt",
}
_CLIENT_CERTIFICATES = {"client_cert_auth": "true", "trusted_ca_file": "ca.crt"}
_ENABLE_AUTH = tuple(
    map(
        EtcdctlLine.build, ("user add root", "user grant-role root root", "auth enable")
    )
)


def check_tls(facts: ClusterFacts) -> Results:
    plain = list(filter(_is_plain, _client_urls(facts)))
    peer_urls = (*facts.peer_urls, *_listeners(facts, "listen-peer-urls"))
    clients, peers = _exposed(plain), _exposed(filter(_is_plain, peer_urls))
    if not (clients or peers):
        if plain and not _knows_listeners(facts):
            yield _LISTENERS_UNKNOWN
        elif facts.old_engines and (plain or any(map(_is_plain, peer_urls))):
            yield _report_old_engines(facts, plain or peer_urls)
        return
    evidence, groups = [], []
    if clients:
        urls = quote(", ".join(clients))
        evidence.append(say("Clients connect without TLS at {urls}.", urls=urls))
        groups.append(_CLIENT_TLS)
    if peers:
        urls = quote(", ".join(peers))
        evidence.append(say("Members replicate without TLS at {urls}.", urls=urls))
        groups.append(_PEER_TLS)
    external = say(
        "Restart the members with certificates and https URLs, one at a time. Change "
        "peer URLs with `etcdctl member update`."
    )
    manual = Remedy(
        text=external,
        goal=say(
            "Give the members certificates and https URLs. Change peer URLs with "
            "`etcdctl member update`."
        ),
        commands=tuple(map(_format_flags, groups)),
        options={name: value for group in groups for name, value in group.items()},
    )
    yield Finding(
        code=ItemCode.NO_TLS,
        text=say("Traffic beyond loopback is not encrypted"),
        evidence=tuple(evidence),
        remedies=(_enable_tls(facts) if facts.is_managed else manual,),
        subject=(*clients, *peers),
    )


def _report_old_engines(facts: ClusterFacts, urls: Sequence[str]) -> Finding:
    line = say("There is no TLS at {urls}.", urls=quote(", ".join(sorted(set(urls)))))
    return Finding(
        code=ItemCode.NO_TLS,
        text=say("Other machines may reach the members without TLS"),
        evidence=(line, facts.old_engines),
        remedies=_close_loopback(facts),
        subject=(_OLD_ENGINE,),
    )


def _close_loopback(facts: ClusterFacts) -> tuple[Remedy, ...]:
    upgrade = (Remedy(text=say("Upgrade Docker Engine to 28 or newer.")),)
    return (_enable_tls(facts), *(upgrade if facts.old_engines else ()))


def check_authentication(facts: ClusterFacts) -> Results:
    """Accept either etcd's authentication or required client certificates."""
    evidence = facts.evidence
    if evidence.has_authentication:
        return
    urls = _client_urls(facts)
    unguarded = [u for u in urls if _is_plain(u) or not evidence.requires_certificate]
    exposed = _exposed(unguarded)
    if not exposed:
        if unguarded and not _knows_listeners(facts):
            yield _LISTENERS_UNKNOWN
        elif plain := sorted(set(filter(_is_plain, urls))):
            yield from _check_loopback(facts, plain)
        return
    if evidence.requires_certificate is None:
        exposed = list(filter(_is_plain, exposed))
    if evidence.has_authentication is None or not exposed:
        yield Unchecked(BEHIND_PROXY if facts.is_behind_proxy else NO_ANSWER)
        return
    line = say(
        "Authentication is off, and no client certificate is required at {urls}: "
        "anyone who can connect there can read and write every key.",
        urls=quote(", ".join(exposed)),
    )
    managed = say("Enable authentication, or TLS with client certificates.")
    external = say(
        "Require client certificates with --client-cert-auth, or give every client a "
        "user and then enable authentication."
    )
    manual = Remedy(text=external, commands=_ENABLE_AUTH)
    goal = say("Client certificates need TLS, and a CA that signs them.")
    flags = _format_flags(_CLIENT_CERTIFICATES)
    how = say("Restart the members one at a time with {flags}.", flags=flags)
    other = Remedy(
        text=join_sentences(goal, how), goal=goal, options=_CLIENT_CERTIFICATES
    )
    remedies = facts.remedies(manual, managed, RemedyKind.ENABLE_AUTH)
    yield Finding(
        code=ItemCode.NO_AUTHENTICATION,
        text=say("Clients beyond loopback need no credentials"),
        evidence=(line,),
        remedies=remedies if facts.is_managed else (*remedies, other),
        subject=tuple(exposed),
    )


def _check_loopback(facts: ClusterFacts, urls: Sequence[str]) -> Results:
    """Report plain loopback URLs, which the machine's users and browsers reach."""
    if facts.evidence.has_authentication is None:
        yield Unchecked(BEHIND_PROXY if facts.is_behind_proxy else NO_ANSWER)
        return
    text = say("Give every client a user, and then enable authentication.")
    manual = Remedy(text=text, commands=_ENABLE_AUTH)
    remedies = facts.remedies(manual, text, RemedyKind.ENABLE_AUTH)
    line = say(
        "Authentication is off, and {urls} has no TLS: every key can be read and "
        "written there.",
        urls=quote(", ".join(urls)),
    )
    finding = Finding(
        code=ItemCode.NO_AUTHENTICATION,
        text=say("Any program or web page on the members' machine can reach the keys"),
        evidence=(line,),
        remedies=(*_close_loopback(facts), *remedies) if facts.is_managed else remedies,
        severity=Severity.INFO,
        subject=("loopback",),
    )
    if facts.old_engines:
        finding = replace(
            finding,
            text=say("Other machines may reach the keys without credentials"),
            evidence=(line, facts.old_engines),
            severity=Severity.WARNING,
            subject=(_OLD_ENGINE,),
        )
    yield finding


def is_exposed(facts: ClusterFacts) -> bool:
    """Return whether a client URL is known to be beyond loopback."""
    return bool(_exposed(_client_urls(facts)))


def _enable_tls(facts: ClusterFacts) -> Remedy:
    if any(not _is_plain(url) for url in facts.client_urls):
        text = say("Finish enabling TLS, once all clients use https.")
        finish = panel_remedy(facts.name, text, RemedyKind.ENABLE_TLS, "--finish")
        return replace(finish, kind=RemedyKind.FINISH_TLS)
    text = say("Enable TLS. Clients can switch while the cluster serves both schemes.")
    return panel_remedy(facts.name, text, RemedyKind.ENABLE_TLS)


def _format_flags(options: Mapping[str, str]) -> str:
    return " ".join(f"{as_flag(name)}={value}" for name, value in options.items())


def _client_urls(facts: ClusterFacts) -> tuple[str, ...]:
    listeners = _listeners(facts, "listen-client-urls")
    return (*facts.endpoints, *facts.client_urls, *listeners)


def _listeners(facts: ClusterFacts, flag: str) -> list[str]:
    return [url for url in facts.evidence.flags.get(flag, "").split(",") if url]


def _knows_listeners(facts: ClusterFacts) -> bool:
    """Return False if members may listen on more addresses than they advertise."""
    return facts.is_managed or bool(_listeners(facts, "listen-client-urls"))


def _is_plain(url: str) -> bool:
    return url.startswith("http:")


def _exposed(urls: Iterable[str]) -> list[str]:
    return sorted({url for url in urls if not _is_local(url)})


def _is_local(url: str) -> bool:
    if url.startswith("unix"):
        return True
    try:
        host = urlsplit(url).hostname or ""
        return host == "localhost" or ip_address(host).is_loopback
    except ValueError:
        return False
