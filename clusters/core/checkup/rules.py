"""The list of the check-up's rules."""

from collections.abc import Callable
from typing import NamedTuple

from clusters.core.advice.load import judge_load
from clusters.core.checkup import backups, certificates, exposure, membership, storage
from clusters.core.checkup.facts import ClusterFacts
from clusters.core.checkup.results import (
    ItemCode,
    Passed,
    Results,
    Unchecked,
    partly_reported,
)
from clusters.core.cluster_finding import Finding
from clusters.core.text import Text, say


class Rule(NamedTuple):
    """A rule and its topic. It yields at most one item and one `Unchecked`."""

    topic: Text
    check: Callable[[ClusterFacts], Results]


class Checkup(NamedTuple):
    """The results by code; `items` are ordered by severity, the highest first."""

    items: dict[ItemCode, Finding]
    unchecked: dict[ItemCode, Text]
    passed: tuple[ItemCode, ...]
    evidence: dict[ItemCode, tuple[Text, ...]]  # of the rules that have passed


def _load_rule(topic: Text, code: ItemCode) -> Rule:
    def check(facts: ClusterFacts) -> Results:
        count, size = facts.load.scraped_members, len(facts.members)
        if finding := judge_load(facts.load).get(code):
            yield finding
        # Each member has all leases, but only its own watchers.
        elif code != ItemCode.MANY_LEASES and count is not None and count < size:
            yield partly_reported(count, size)

    return Rule(topic, check)


RULES = {
    ItemCode.RELEASE_DATA_LOSS: Rule(say("Data-loss bugs"), membership.check_data_loss),
    ItemCode.RELEASE_UNSUPPORTED: Rule(
        say("Supported release"), membership.check_support
    ),
    ItemCode.MIXED_VERSIONS: Rule(
        say("Member versions"), membership.check_mixed_versions
    ),
    ItemCode.MARKED_REMOVED: Rule(say("Stored member list"), membership.check_marks),
    ItemCode.EVEN_SIZE: Rule(say("Number of voters"), membership.check_size),
    ItemCode.SHARED_HOST: Rule(say("Placement of members"), membership.check_placement),
    ItemCode.NO_COMPACTION: Rule(say("Compaction"), storage.check_compaction),
    ItemCode.FRAGMENTATION: Rule(say("Fragmentation"), storage.check_fragmentation),
    ItemCode.QUOTA: Rule(say("Quota"), storage.check_quota),
    ItemCode.HOST_DISK: Rule(say("Free disk space"), storage.check_disks),
    ItemCode.MANY_LEASES: _load_rule(say("Leases"), ItemCode.MANY_LEASES),
    ItemCode.MANY_WATCHERS: _load_rule(say("Watchers"), ItemCode.MANY_WATCHERS),
    ItemCode.SLOW_WATCHERS: _load_rule(say("Slow watchers"), ItemCode.SLOW_WATCHERS),
    ItemCode.SERVER_CERTIFICATE: Rule(
        say("Server certificate expiry"), certificates.check_server_certificates
    ),
    ItemCode.CLIENT_CERTIFICATE: Rule(
        say("Client certificate expiry"), certificates.check_client_certificates
    ),
    ItemCode.CA: Rule(say("CA expiry"), certificates.check_authorities),
    ItemCode.PEER_CERTIFICATE: Rule(
        say("Peer certificate expiry"), certificates.check_peer_certificates
    ),
    ItemCode.NO_TLS: Rule(say("TLS beyond loopback"), exposure.check_tls),
    ItemCode.NO_AUTHENTICATION: Rule(
        say("Authentication"), exposure.check_authentication
    ),
    ItemCode.BACKUP_PROBLEM: Rule(say("Backup jobs"), backups.check_problems),
    ItemCode.NO_OFFSITE_BACKUP: Rule(say("Off-site backup"), backups.check_backups),
    ItemCode.RECOVERY_DRILL: Rule(say("Recovery drill"), backups.check_drills),
    ItemCode.V2_KEYS: Rule(say("Keys of the v2 API"), backups.check_v2_keys),
    ItemCode.NO_PANEL_ARCHIVE: Rule(say("Panel archive"), backups.check_panel_archive),
}
# A managed discovery store holds only short-lived keys, for members that have no
# certificates yet.
_NOT_FOR_STORES = {
    ItemCode.NO_COMPACTION,
    ItemCode.NO_TLS,
    ItemCode.NO_AUTHENTICATION,
    ItemCode.NO_OFFSITE_BACKUP,
    ItemCode.V2_KEYS,
}
_ONLY_WITH_TLS = {ItemCode.SERVER_CERTIFICATE, ItemCode.CLIENT_CERTIFICATE, ItemCode.CA}
_FROM_HEALTH_CHECKS = {ItemCode.MIXED_VERSIONS, ItemCode.FRAGMENTATION, ItemCode.QUOTA}


def run_checkup(facts: ClusterFacts) -> Checkup:
    """Apply the rules that concern the cluster."""
    codes = [code for code in RULES if _applies(code, facts)]
    results = [(code, result) for code in codes for result in _check(code, facts)]
    items = [(code, one) for code, one in results if isinstance(one, Finding)]
    evidence = {c: one.evidence for c, one in results if isinstance(one, Passed)}
    return Checkup(
        items=dict(sorted(items, key=lambda pair: -pair[1].severity.rank)),
        unchecked={c: one.reason for c, one in results if isinstance(one, Unchecked)},
        passed=tuple(c for c in codes if c in evidence or c not in dict(results)),
        evidence=evidence,
    )


def _check(code: ItemCode, facts: ClusterFacts) -> Results:
    """Apply a rule. It does not pass on a stale health check."""
    results = list(RULES[code].check(facts))
    if not results and facts.is_stale and code in _FROM_HEALTH_CHECKS:
        yield Unchecked(say("The last health check is out of date."))
    yield from results


def _applies(code: ItemCode, facts: ClusterFacts) -> bool:
    if code == ItemCode.PEER_CERTIFICATE:
        # The panel renews a managed member's with its server certificate.
        has_tls = any(url.startswith("https:") for url in facts.peer_urls)
        return has_tls and not facts.is_managed
    optional = {
        ItemCode.SHARED_HOST: facts.placement,
        ItemCode.MARKED_REMOVED: facts.marked_removed or None,
        ItemCode.HOST_DISK: facts.disks or None,
        ItemCode.RECOVERY_DRILL: facts.backups.drills or None,
        ItemCode.MANY_LEASES: facts.load.leases,
        ItemCode.MANY_WATCHERS: facts.load.watchers,
        ItemCode.SLOW_WATCHERS: facts.load.slow_watchers,
    }
    if code in optional:
        return optional[code] is not None
    if code == ItemCode.NO_PANEL_ARCHIVE:
        return facts.is_managed and not facts.is_store
    if code in _ONLY_WITH_TLS:
        dialed = facts.endpoints or facts.client_urls
        return any(url.startswith("https:") for url in dialed)
    return not (facts.is_store and code in _NOT_FOR_STORES)
