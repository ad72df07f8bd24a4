"""Bootstrap modes by etcd version: 20 combinations, five unsupported."""

import pytest

from clusters.core.discovery.compatibility import (
    check_mode_support,
    check_proxy_support,
    check_store_support,
    compatibility_matrix,
)
from clusters.core.discovery_config import StoreProtocol
from clusters.core.etcd.releases import Version
from clusters.core.spec import BootstrapMode

pytestmark = pytest.mark.quick

V2, PUBLIC, V3 = "discovery_v2", "discovery_public", "discovery_v3"
REFUSED = {
    (V2, "3.7"): (
        "v2_discovery_gone",
        (
            "etcd 3.7 no longer supports v2 discovery (--discovery). Choose etcd 3.6 "
            "or older, or the mode discovery_v3."
        ),
    ),
    (PUBLIC, "3.7"): (
        "public_discovery_gone",
        (
            "etcd 3.7 cannot use the public discovery service, which supports only v2 "
            "discovery. Choose etcd 3.6 or older, or another mode."
        ),
    ),
    (V3, "3.4"): (
        "v3_discovery_not_yet",
        (
            "etcd 3.4 does not support v3 discovery, which was added in 3.6. Choose "
            "etcd 3.6 or newer, or the mode discovery_v2."
        ),
    ),
    (V3, "3.5"): (
        "v3_discovery_not_yet",
        (
            "etcd 3.5 does not support v3 discovery, which was added in 3.6. Choose "
            "etcd 3.6 or newer, or the mode discovery_v2."
        ),
    ),
    ("dns_srv", "3.4"): (
        "srv_needs_tls",
        (
            "etcd 3.4 supports DNS SRV only with TLS: it stops if there are no "
            "_etcd-server-ssl records. Turn on TLS, or choose etcd 3.5 or newer or "
            "another mode."
        ),
    ),
}


def cells(**given):
    return {
        (mode.value, f"{version.major}.{version.minor}"): found
        for mode, version, found in compatibility_matrix(**given)
    }


def test_grid_has_five_modes_and_four_minor_versions():
    found = cells()
    assert len(found) == 20
    assert {mode for mode, _ in found} == {mode.value for mode in BootstrapMode}
    assert {line for _, line in found} == {"3.4", "3.5", "3.6", "3.7"}


def test_five_combinations_are_rejected_with_distinct_messages():
    problems = {
        cell: (found.code, str(found.text)) for cell, found in cells().items() if found
    }
    assert problems == REFUSED
    assert len({text for _, text in problems.values()}) == 5


def test_srv_with_tls_works_in_every_version():
    refused = {cell for cell, found in cells(with_tls=True).items() if found}
    assert refused == set(REFUSED) - {("dns_srv", "3.4")}


@pytest.mark.parametrize(
    ("mode", "last_bad", "first_good"),
    [(V3, "3.5.99", "3.6.0"), ("dns_srv", "3.4.99", "3.5.0")],
)
def test_new_mode_is_supported_from_the_first_patch(mode, last_bad, first_good):
    assert check_mode_support(BootstrapMode(mode), Version.parse(last_bad)) is not None
    assert check_mode_support(BootstrapMode(mode), Version.parse(first_good)) is None


@pytest.mark.parametrize("mode", [V2, PUBLIC])
def test_removed_mode_is_supported_until_the_last_patch(mode):
    assert check_mode_support(BootstrapMode(mode), Version.parse("3.6.99")) is None
    assert check_mode_support(BootstrapMode(mode), Version.parse("3.7.0")) is not None


@pytest.mark.parametrize(
    ("protocol", "version", "code"),
    [
        ("v2", "3.4.45", None),
        ("v2", "3.5.36", None),
        ("v2", "3.6.0", "store_without_v2"),
        ("v2", "3.7.4", "store_without_v2"),
        ("v3", "3.4.45", None),
        ("v3", "3.5.36", None),
        ("v3", "3.7.4", None),
    ],
)
def test_v2_store_needs_old_etcd_and_v3_store_any(protocol, version, code):
    found = check_store_support(StoreProtocol(protocol), Version.parse(version))
    assert (found and found.code) == code


@pytest.mark.parametrize(
    ("mode", "version", "code"),
    [
        ("static", "3.5.36", None),
        (V2, "3.4.45", None),
        (PUBLIC, "3.5.36", None),
        (V2, "3.6.17", "proxies_gone"),
        ("static", "3.7.4", "proxies_gone"),
        (V3, "3.6.17", "proxies_gone"),
        ("dns_srv", "3.5.36", "proxies_not_with_srv"),
        ("dns_srv", "3.6.17", "proxies_gone"),
    ],
)
def test_extra_members_need_proxy_support(mode, version, code):
    found = check_proxy_support(BootstrapMode(mode), Version.parse(version))
    assert (found and found.code) == code
