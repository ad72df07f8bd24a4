"""What to set up before a migration: a target like the source, and certificates."""

from clusters.core.backups.restore_settings import raised_quota
from clusters.core.checkup.evidence import Evidence
from clusters.core.etcd.options import OPTIONS, OptionKind, option_problems
from clusters.core.etcd.topology import SIZES
from clusters.core.migration.rules import read_request_limits
from clusters.core.quantities import parse_integer
from clusters.core.reconfiguration.options import QUOTA
from clusters.core.request import ClusterRequest
from clusters.core.text import NOTHING, Text, say
from clusters.models import CheckupEvidence, Cluster
from clusters.queries.checkup.facts import load_facts
from clusters.queries.cluster_rows import find_cluster

# The options of a group are valid only together.
_COPIED_OPTIONS = (
    ("heartbeat_interval", "election_timeout"),
    ("auto_compaction_mode", "auto_compaction_retention"),
)


def target_request(source: Cluster, name: str) -> ClusterRequest:
    """Return a request with the source's size, TLS and options, as far as known."""
    facts = load_facts(find_cluster(source.name), CheckupEvidence.read(source))
    options = _read_options(facts.evidence)
    data = max((member.db_size for member in facts.members), default=0)
    if quota := raised_quota(options, data):
        options[QUOTA] = quota
    return ClusterRequest(
        name=name,
        size=next((size for size in SIZES if size >= source.size), max(SIZES)),
        options=options,
        tls=_has_tls(source),
    )


def certificate_advice(source: Cluster, target: Cluster) -> Text:
    """Say which clients need new certificates. Nothing if neither has TLS."""
    if not target.tls:
        text = say("{name} has no TLS: all clients must use http.", name=target.name)
        return text if _has_tls(source) else NOTHING
    return say(
        "Every client needs https, the CA of {name} and a client certificate from it, "
        "unless {name} was created with the CA that the client already uses. With "
        "authentication, a certificate's common name is the etcd user.",
        name=target.name,
    )


def _has_tls(source: Cluster) -> bool:
    if source.is_managed:
        return bool(source.tls)
    return any(url.startswith("https:") for url in source.external.endpoints)


def _read_options(evidence: Evidence) -> dict[str, str | int | bool]:
    """Return the options that the source is known to have, and the panel accepts."""
    groups: list[dict[str, str | int]] = [
        {name: value for name in names if (value := _read_flag(evidence, name))}
        for names in _COPIED_OPTIONS
    ]
    groups += [{name: limit} for name, limit in read_request_limits(evidence).items()]
    if evidence.quota:
        groups.append({QUOTA: max(evidence.quota, -1)})
    valid = (group for group in groups if not any(option_problems(group, None)))
    return {name: value for group in valid for name, value in group.items()}


def _read_flag(evidence: Evidence, name: str) -> str | int:
    text = evidence.flags.get(name.replace("_", "-"), "")
    is_number = OPTIONS[name].kind == OptionKind.INTEGER
    return (parse_integer(text) or 0) if is_number else text
