"""Validation of a CA that a user supplies."""

import ipaddress
from datetime import UTC, datetime

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID

from clusters.core.errors import SpecError
from clusters.pki.name_constraints import name_constraint_problems
from clusters.pki.supplied import parse_supplied_ca
from tests.pki.authorities import authority, intermediate

pytestmark = pytest.mark.quick

CA = intermediate()
NO_CA = x509.BasicConstraints(ca=False, path_length=None)
NO_INTERMEDIATES = x509.BasicConstraints(ca=True, path_length=0)
ONLY_SIGNATURES = x509.KeyUsage(*[True] + [False] * 8)


def parse(certificates, key):
    return parse_supplied_ca(certificates, key, datetime.now(UTC))


def refusal(certificates, key):
    with pytest.raises(SpecError) as caught:
        parse(certificates, key)
    (problem,) = caught.value.problems
    assert "BEGIN PRIVATE" not in str(problem.text)
    return f"{problem.field}: {problem.code}"


@pytest.mark.parametrize(
    ("certificates", "key"),
    [
        (CA.chain, CA.key),
        (CA.chain.replace("\n", "\r\n"), CA.key.replace("\n", "\r\n")),
        (f"subject=CN=x\n{CA.chain}\nRegards", f"Bag Attributes\n{CA.key}"),
        (CA.issuer.pem + authority("Unrelated").pem + CA.pem + CA.pem, CA.key),
        (CA.key + CA.chain, ""),
    ],
    ids=["plain", "crlf", "surrounding text", "any order", "one file"],
)
def test_ordinary_variations_give_the_same_ca(certificates, key):
    parsed = parse(certificates, key)
    assert (parsed.certificate, parsed.key) == (CA.chain, CA.key)


def test_a_root_and_a_longer_chain_are_accepted():
    deep = authority("Deep", CA, key=ec.generate_private_key(ec.SECP384R1()))
    for ca in (CA.issuer, deep):
        assert parse(ca.chain, ca.key).certificate == ca.chain


@pytest.mark.parametrize(
    ("make", "expected"),
    [
        (lambda: intermediate(days=(-9, -1)), "ca_expired"),
        (lambda: authority("A", authority("R", days=(-9, -1))), "ca_expired"),
        (lambda: intermediate(days=(1, 9)), "ca_not_yet_valid"),
        (lambda: intermediate(constraints=NO_CA), "ca_not_a_ca"),
        (lambda: intermediate(ONLY_SIGNATURES), "ca_not_a_ca"),
        (
            lambda: authority("A", authority("R", constraints=NO_INTERMEDIATES)),
            "ca_path_too_long",
        ),
        (
            lambda: intermediate(
                x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH])
            ),
            "ca_usage_restricted",
        ),
        (
            lambda: authority(
                "A", authority("R", key=ed25519.Ed25519PrivateKey.generate())
            ),
            "ca_key_unusable",
        ),
    ],
)
def test_an_unusable_certificate_is_refused(make, expected):
    ca = make()
    assert refusal(ca.chain, ca.key) == f"ca_certificate: {expected}"


@pytest.mark.parametrize(
    "generate",
    [ed25519.Ed25519PrivateKey.generate, lambda: rsa.generate_private_key(65537, 1024)],
)
def test_a_key_that_clients_reject_is_refused(generate):
    ca = intermediate(key=generate())
    assert refusal(ca.chain, ca.key) == "ca_key: ca_key_unusable"


def test_missing_and_mismatched_parts_are_named():
    assert refusal(CA.chain, intermediate().key) == "ca_key: ca_key_mismatch"
    assert refusal(CA.chain, "") == "ca_key: ca_key_missing"
    assert refusal(CA.chain, CA.pem) == "ca_key: key_invalid"
    assert refusal("", CA.key) == "ca_certificate: ca_certificate_missing"
    assert refusal(CA.key, CA.key) == "ca_certificate: certificate_invalid"
    assert refusal(CA.pem, CA.key) == "ca_certificate: ca_chain_incomplete"
    namesake = authority("Root").pem
    assert refusal(CA.pem + namesake, CA.key) == "ca_certificate: ca_chain_incomplete"
    assert refusal(CA.chain * 11, CA.key) == "ca_certificate: ca_chain_too_long"


@pytest.mark.parametrize(
    ("name", "is_allowed"),
    [
        ("example.com", True),
        ("*.a.example.com", True),
        ("10.1.2.3", True),
        ("badexample.com", False),
        ("localhost", False),
        ("x.secret.example.com", False),
        ("127.0.0.1", False),
        ("::1", False),
    ],
)
def test_the_name_constraints_of_every_issuer_apply(name, is_allowed):
    network = x509.IPAddress(ipaddress.ip_network("10.0.0.0/8"))
    permitted = x509.NameConstraints([x509.DNSName("example.com"), network], None)
    excluded = x509.NameConstraints(None, [x509.DNSName(".secret.example.com")])
    ca = authority("A", authority("R", None, permitted), excluded)
    texts = [str(p.text) for p in name_constraint_problems(ca.chain, [name])]
    assert [name in text for text in texts] == ([] if is_allowed else [True])
