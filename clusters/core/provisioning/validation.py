"""Validation of a request for a new cluster.

Each rule yields problems; a problem that can be accepted is a warning.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence

from clusters.core.discovery.validation import discovery_problems
from clusters.core.errors import Problem, field_problem
from clusters.core.etcd.fixed_flags import without_fixed
from clusters.core.etcd.images import image_problems
from clusters.core.etcd.options import option_problems, other_flag_warnings
from clusters.core.etcd.releases import MINOR_RELEASES, NEWEST, Version, get_advisories
from clusters.core.etcd.topology import MAX_SIZE, SIZES, failures_survived, quorum
from clusters.core.hosts.container_settings import request_setting_problems
from clusters.core.hosts.default_host import with_default_host
from clusters.core.names import RESERVED, is_dns_label
from clusters.core.provisioning.aliases import alias_problems
from clusters.core.provisioning.placement import placement_problems
from clusters.core.provisioning.versions import with_full_version
from clusters.core.request import (
    NO_DISCOVERY_RESOURCES,
    ClusterRequest,
    DiscoveryResources,
    HostCandidate,
)
from clusters.core.spec import BootstrapMode
from clusters.core.text import Text, say
from clusters.core.tls.extra_names import server_name_problems

_TOKEN = re.compile(r"[A-Za-z0-9._-]{1,128}")
_MINOR_VERSION = re.compile(r"[vV]?(\d{1,3})\.(\d{1,3})(?!\d)", re.ASCII)


def request_problems(
    request: ClusterRequest,
    candidates: Mapping[str, HostCandidate],
    resources: DiscoveryResources = NO_DISCOVERY_RESOURCES,
) -> Iterator[Problem]:
    """Yield all problems with a request, each for its field."""
    request = with_full_version(with_default_host(request, candidates), candidates)
    yield from _name_problems(request)
    yield from _size_problems(request)
    yield from _member_name_problems(request)
    yield from alias_problems(request, candidates)
    yield from _bootstrap_problems(request, candidates, resources)
    yield from _token_problems(request)
    yield from version_problems(request.version)
    yield from image_problems(request.image, request.version)
    yield from placement_problems(request, candidates)
    yield from _tls_problems(request)
    yield from _authentication_warnings(request)
    yield from request_setting_problems(request, candidates)
    options = without_fixed(request.options, has_tls=request.tls)
    yield from option_problems(options, Version.parse(request.version))
    yield from other_flag_warnings(request.options, {})


def unaccepted_problems(
    problems: Sequence[Problem], accept: Collection[str]
) -> tuple[Problem, ...]:
    """Return the blocking problems: errors, and warnings that were not accepted."""
    blocking = (p for p in problems if not p.is_advisory)
    return tuple(p for p in blocking if not (p.can_accept and p.code in accept))


def _name_problems(request: ClusterRequest) -> Iterator[Problem]:
    if not is_dns_label(request.name):
        yield field_problem("name", "name_invalid", dns_label_message())
    elif request.name in RESERVED:
        yield field_problem(
            "name",
            "name_reserved",
            say("“{name}” is reserved; choose another name.", name=request.name),
        )


def _authentication_warnings(request: ClusterRequest) -> Iterator[Problem]:
    if request.wants_auth and not request.root_password:
        text = say(
            "The Compose file asks for authentication, but the panel has no root "
            "password that it can use, so every client could read and write every key. "
            "Import the file with the password in ETCD_ROOT_PASSWORD, or accept this "
            "and enable authentication afterwards."
        )
        code = "authentication_not_imported"
        yield Problem(field="compose", code=code, text=text, can_accept=True)


def dns_label_message() -> Text:
    return say(
        "Use at most 40 characters: a-z, 0-9 and hyphens. Begin with a letter and do "
        "not end with a hyphen."
    )


def _size_problems(request: ClusterRequest) -> Iterator[Problem]:
    size = request.size
    if size in SIZES:
        return
    if not 1 <= size <= MAX_SIZE:
        yield field_problem("size", "size_invalid", say("Choose 1, 3, 5 or 7 members."))
        return
    yield Problem(
        field="size", code="size_even", text=even_size_message(size), can_accept=True
    )


def even_size_message(size: int) -> Text:
    """Explain why an even size is discouraged."""
    return say(
        "With {size} members, the quorum is {quorum} and the cluster survives no more "
        "failures than with {fewer} ({survived}). Choose {fewer} or {more}, or accept "
        "this warning.",
        size=size,
        quorum=quorum(size),
        survived=failures_survived(size),
        fewer=size - 1,
        more=size + 1,
    )


def _member_name_problems(request: ClusterRequest) -> Iterator[Problem]:
    names = request.member_names
    if not names:
        return
    count = request.size + request.extra_members
    if len(names) != count:
        text = say(
            "Names: {count}, members: {size}. Enter one name per member.",
            count=len(names),
            size=count,
        )
        yield field_problem("member_names", "member_names_count", text)
    for name in names:
        if not is_dns_label(name):
            text = say("“{name}”: {rule}", name=name[:60], rule=dns_label_message())
            yield field_problem("member_names", "member_name_invalid", text)
        elif name in RESERVED:
            text = say("“{name}” is reserved; choose another name.", name=name)
            yield field_problem("member_names", "member_name_reserved", text)
    for name in [name for name, count in Counter(names).items() if count > 1]:
        text = say(
            "Two members are named {name}. Member names must be unique.",
            name=name[:60],
        )
        yield field_problem("member_names", "member_name_twice", text)


def _bootstrap_problems(
    request: ClusterRequest,
    candidates: Mapping[str, HostCandidate],
    resources: DiscoveryResources,
) -> Iterator[Problem]:
    modes = [mode.value for mode in BootstrapMode]
    if request.bootstrap not in modes:
        text = say("Choose one of: {names}.", names=", ".join(modes))
        yield field_problem("bootstrap", "bootstrap_unknown", text)
        return
    yield from discovery_problems(request, candidates, resources)


def _tls_problems(request: ClusterRequest) -> Iterator[Problem]:
    if request.tls:
        yield from server_name_problems(request.server_names)
        return
    for name in ("server_names", "ca_certificate", "ca_key"):
        if getattr(request, name):
            text = say(
                "This setting needs TLS. Turn TLS on (--tls), or leave it empty."
            )
            yield field_problem(name, "needs_tls", text)


def _token_problems(request: ClusterRequest) -> Iterator[Problem]:
    if request.cluster_token and not _TOKEN.fullmatch(request.cluster_token):
        text = say("Use at most 128 letters, digits, dots, hyphens and underscores.")
        yield field_problem("cluster_token", "token_invalid", text)


def version_problems(written: str) -> Iterator[Problem]:
    """Reject unknown minor versions and warn about dangerous releases."""
    if not written.strip():
        return
    version = Version.parse(written)
    if version is None or version.major_minor not in MINOR_RELEASES:
        text = (
            invalid_version_message(written)
            if version is None
            else _unsupported_version_message(str(version))
        )
        yield field_problem("version", "version_unknown", text)
        return
    for advisory in get_advisories(version):
        if advisory.must_accept:
            yield Problem(
                field="version",
                code=advisory.code,
                text=advisory.text,
                can_accept=True,
            )


def _unsupported_version_message(version: str) -> Text:
    return say(
        "etcd {version} is not a supported version. Newest patch of each minor "
        "version: {newest}.",
        version=version,
        newest=", ".join(str(minor.newest) for minor in MINOR_RELEASES.values()),
    )


def invalid_version_message(written: str) -> Text:
    """Return the message for a malformed version, with a valid example."""
    shown = written.strip()[:40]
    found = _MINOR_VERSION.match(shown)
    minor = MINOR_RELEASES.get((int(found[1]), int(found[2]))) if found else None
    if found and not minor and found.end() == len(shown):
        return _unsupported_version_message(shown)
    return say(
        "“{version}” is not a full version number. Use the form {example}, or leave "
        "it empty for the newest.",
        version=shown,
        example=str(minor.newest if minor else NEWEST),
    )
