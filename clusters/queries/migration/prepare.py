"""What to set up before a migration: a target like the source, and certificates."""

from dataclasses import replace

from clusters.core.backups.restore_settings import raised_quota
from clusters.core.errors import SpecError
from clusters.core.etcd.default_options import with_inherited_defaults
from clusters.core.etcd.options import other_flag_warnings
from clusters.core.etcd.releases import (
    MINOR_RELEASES,
    NEWEST,
    Version,
    is_newer_line,
    known_version,
)
from clusters.core.etcd.topology import SIZES
from clusters.core.migration.options import propose_options
from clusters.core.migration.rules import older_version_problem
from clusters.core.provisioning.defaults import new_cluster_request
from clusters.core.provisioning.placement import invalid_address_problems
from clusters.core.reconfiguration.options import QUOTA
from clusters.core.request import ClusterRequest
from clusters.core.spec import LOOPBACK
from clusters.core.text import NOTHING, Text, say
from clusters.models import Cluster
from clusters.queries.advisory import report_advisory
from clusters.queries.cluster_rows import (
    find_cluster,
    get_expected_size,
    observed_facts,
)
from clusters.queries.migration.differences import (
    load_source_settings,
    warn_of_other_flags,
)
from clusters.queries.migration.validation import source_problems


def propose_target(
    name: str, target: str, version: str = "", bind_address: str = ""
) -> ClusterRequest:
    """Return the request that creates a target, unless the source cannot be moved."""
    source = find_cluster(name)
    if errors := [each for each in source_problems(source) if not each.can_accept]:
        raise SpecError(errors)
    if version and is_newer_line(source.version, str(find_release(version))):
        raise SpecError([older_version_problem(source.version)])
    request = replace(
        target_request(source, target, version),
        bind_address=bind_address.strip() or LOOPBACK,
    )
    if problems := tuple(invalid_address_problems(request.bind_address)):
        raise SpecError(problems)
    report_advisory(warn_of_other_flags(request.options))
    return request


def target_request(source: Cluster, name: str, version: str = "") -> ClusterRequest:
    """Return a request with the source's size, TLS and options, as far as known.

    Where the source shows no setting, the target gets the default of a new cluster.
    """
    known = load_source_settings(source).options
    options = propose_options(known, {}, find_release(version))
    if quota := raised_quota(options, observed_facts(source).get("db_size") or 0):
        options[QUOTA] = quota
    has_tls = _has_tls(source)
    return new_cluster_request(
        name=name,
        size=next(
            (size for size in SIZES if size >= get_expected_size(source)), max(SIZES)
        ),
        version=version,
        options=with_inherited_defaults(options, has_tls=has_tls),
        tls=has_tls,
        # The source already runs with them.
        accept=tuple(each.code for each in other_flag_warnings(options, {})),
    )


def find_release(version: str) -> Version:
    """Return the release that a create with this version most likely chooses."""
    if line := known_version(f"{version}.0"):
        return MINOR_RELEASES[line.major_minor].newest
    return known_version(version) or NEWEST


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
