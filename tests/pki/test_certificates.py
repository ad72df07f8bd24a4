"""CAs, the certificates that they sign, and revocation lists."""

import ipaddress
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.x509.verification import PolicyBuilder, Store, VerificationError

from clusters.pki.certificates import (
    CA_LIFETIME,
    LEAF_LIFETIME,
    Subject,
    create_ca,
    issue,
    sign_crl,
)
from clusters.pki.inspection import describe

pytestmark = pytest.mark.quick

NOW = datetime(2030, 1, 1, tzinfo=UTC)
CA = create_ca("shop client CA", NOW)
SERVER = Subject(names=("etcd1", "10.0.0.1"))


def load(pem):
    return x509.load_pem_x509_certificate(pem.encode())


def verify(leaf, name, ca=CA, at=NOW):
    policy = PolicyBuilder().store(Store([load(ca.certificate)])).time(at)
    policy.build_server_verifier(name).verify(load(leaf.certificate), [])


def test_a_server_certificate_is_valid_for_its_names_only():
    leaf = issue(CA, SERVER, NOW)
    verify(leaf, x509.DNSName("etcd1"))
    verify(leaf, x509.IPAddress(ipaddress.ip_address("10.0.0.1")))
    with pytest.raises(VerificationError):
        verify(leaf, x509.DNSName("etcd2"))


def test_another_ca_of_the_same_name_does_not_verify_it():
    other = create_ca("shop client CA", NOW)
    with pytest.raises(VerificationError):
        verify(issue(CA, SERVER, NOW), x509.DNSName("etcd1"), ca=other)


def test_it_is_valid_on_a_machine_whose_clock_is_behind():
    verify(issue(CA, SERVER, NOW), x509.DNSName("etcd1"), at=NOW - timedelta(hours=3))


def test_a_client_certificate_cannot_serve():
    leaf = load(issue(CA, Subject(common_name="app"), NOW).certificate)
    usages = leaf.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
    assert list(usages) == [x509.oid.ExtendedKeyUsageOID.CLIENT_AUTH]


@pytest.mark.parametrize("days_left", [10, 0, -10])
def test_a_certificate_does_not_outlive_its_ca(days_left):
    late = NOW + CA_LIFETIME - timedelta(days=days_left)
    assert describe(issue(CA, SERVER, late).certificate).not_after == NOW + CA_LIFETIME


def test_a_description_has_the_names_and_dates():
    found = describe(issue(CA, SERVER, NOW).certificate)
    assert (found.common_name, found.names) == ("", SERVER.names)
    assert found.not_after == NOW + LEAF_LIFETIME


def test_a_revocation_list_names_the_serial_numbers():
    serial = describe(issue(CA, Subject(common_name="app"), NOW).certificate).serial
    crl = x509.load_der_x509_crl(sign_crl(CA, {serial: NOW}, NOW))
    assert [entry.serial_number for entry in crl] == [int(serial, 16)]
    assert crl.is_signature_valid(load(CA.certificate).public_key())


def test_a_key_is_not_printed():
    assert "PRIVATE KEY" not in repr(CA)
