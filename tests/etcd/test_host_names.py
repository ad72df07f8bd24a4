"""Names that resolve to a forbidden address are refused before anything is sent."""

import socket
import uuid
from contextlib import closing

import pytest

from clusters.backups.destination import SnapshotDestination
from clusters.core.backups.destinations import DestinationAddress, DestinationSecrets
from clusters.core.errors import BackendError
from clusters.core.etcd.access import Endpoint, MemberAccess
from clusters.discovery.v3 import V3Store
from clusters.etcd.dialing import open_socket
from clusters.etcd.external.probe import probe_endpoint
from clusters.etcd.host_names import resolved_address_problem
from clusters.etcd.http import http_get

LINK_LOCAL = "169.254.7.7"
REASON = f"{LINK_LOCAL} is not allowed: it is link-local"


@pytest.fixture
def name_of(monkeypatch):
    """Return a function that makes a name. Only the check learns its addresses."""
    names = {}

    def getaddrinfo(host, port, *_, **__):
        assert port is None, "a connection was attempted"
        return [(0, 0, 0, "", (address, 0)) for address in names[host]]

    def create(*addresses):
        names[name := f"{uuid.uuid4().hex}.test"] = addresses
        return name

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    return create


@pytest.mark.parametrize(
    ("addresses", "is_refused"),
    [
        ((LINK_LOCAL,), True),
        (("127.0.0.1", LINK_LOCAL), True),
        ((f"::ffff:{LINK_LOCAL}", "::1"), True),
        (("fe80::1%lo",), True),
        (("fe80::1%lo", "127.0.0.1"), False),  # as for the machine's own name
        (("::1", "127.0.0.1"), False),
        ((), False),
    ],
)
def test_each_address_of_a_name_counts(name_of, addresses, is_refused):
    assert bool(resolved_address_problem(name_of(*addresses))) == is_refused


@pytest.mark.parametrize("skip_diagnosis", [False, True])
def test_an_external_endpoint_is_refused(name_of, skip_diagnosis):
    endpoint = Endpoint.from_url(f"http://{name_of(LINK_LOCAL)}:2379")

    answer = probe_endpoint(
        MemberAccess(client=endpoint), 5, skip_diagnosis=skip_diagnosis
    )

    assert answer.problem.code == "endpoint_not_allowed"
    assert REASON in str(answer.problem.text)


def test_plain_requests_to_a_member_are_refused(name_of):
    name = name_of(LINK_LOCAL)

    with pytest.raises(OSError, match=REASON):
        http_get(f"{name}:2379", "/metrics", 5)
    with pytest.raises(OSError, match=REASON):
        open_socket(name, 2379, 5)


def test_a_v3_discovery_store_is_refused(name_of):
    url = f"http://{name_of(LINK_LOCAL)}:2379"

    with closing(V3Store((url,))) as store, pytest.raises(BackendError) as refused:
        store.probe()

    assert refused.value.code == "store_address_invalid"
    assert f"{url} resolves to a forbidden address" in str(refused.value.text)


@pytest.mark.parametrize(
    "where", [{"address": "s3://panel/a"}, {"address": "az://panel", "account": "shop"}]
)
def test_a_bucket_is_refused(name_of, where):
    location = DestinationAddress(endpoint=f"http://{name_of(LINK_LOCAL)}", **where)

    with pytest.raises(BackendError, match=REASON) as refused:
        SnapshotDestination(location, DestinationSecrets(secret_key="a2V5"))

    assert refused.value.code == "place_not_allowed"
