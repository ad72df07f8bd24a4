"""Check the names of server certificates against a CA's name constraints (RFC 5280)."""

import ipaddress
from collections.abc import Iterable, Iterator

from cryptography import x509

from clusters.core.errors import Problem
from clusters.core.text import say
from clusters.core.tls.extra_names import parse_address
from clusters.pki.supplied import CERTIFICATE_FIELD, find_extension

_MAX_SHOWN = 8
# Go, and with it etcd, rejects a chain with critical constraints of another type.
_SUPPORTED = (
    x509.DNSName,
    x509.IPAddress,
    x509.RFC822Name,
    x509.UniformResourceIdentifier,
)


def name_constraint_problems(
    chain: str, names: Iterable[str], field: str = CERTIFICATE_FIELD
) -> Iterator[Problem]:
    """Yield a problem if clients would reject a certificate with these names."""
    certificates = x509.load_pem_x509_certificates(chain.encode())
    found = (find_extension(one, x509.NameConstraints) for one in certificates)
    constraints = [one for one in found if isinstance(one, x509.NameConstraints)]
    subtrees = [
        subtree
        for one in constraints
        for subtree in (*(one.permitted_subtrees or ()), *(one.excluded_subtrees or ()))
    ]
    refused = [
        name
        for name in dict.fromkeys(names)
        if not all(_allows(one, name) for one in constraints)
    ]
    if not all(isinstance(subtree, _SUPPORTED) for subtree in subtrees):
        text = say(
            "The CA has name constraints of a type that etcd does not support, such as "
            "directory names. Use a CA that constrains only host names and addresses."
        )
        yield Problem(field=field, code="ca_name_constraints", text=text)
    elif refused:
        text = say(
            "The CA's name constraints forbid {count} of the names in the members' "
            "certificates: {names}. Use a CA that permits them.",
            count=len(refused),
            names=", ".join(refused[:_MAX_SHOWN]),
        )
        yield Problem(field=field, code="ca_name_constraints", text=text)


def _allows(constraints: x509.NameConstraints, name: str) -> bool:
    kind = x509.IPAddress if parse_address(name) else x509.DNSName
    permitted, excluded = (
        [subtree.value for subtree in subtrees or () if isinstance(subtree, kind)]
        for subtrees in (constraints.permitted_subtrees, constraints.excluded_subtrees)
    )
    if any(_is_within(name, subtree) for subtree in excluded):
        return False
    return not permitted or any(_is_within(name, subtree) for subtree in permitted)


def _is_within(name: str, subtree: object) -> bool:
    if isinstance(subtree, ipaddress.IPv4Network | ipaddress.IPv6Network):
        return ipaddress.ip_address(name) in subtree
    domain = str(subtree).lower()
    # A leading dot means only the names below the domain.
    return not domain or name == domain or name.endswith(f".{domain.removeprefix('.')}")
