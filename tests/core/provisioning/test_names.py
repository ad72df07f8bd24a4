import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.names import (
    RESERVED,
    default_member_names,
    instance_name,
    is_dns_label,
    network_name,
    volume_name,
)

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    "name", ["a", "etcd1", "a-b", "a--b", "x" * 40, *sorted(RESERVED)]
)
def test_dns_labels_are_names(name):
    assert is_dns_label(name)


@pytest.mark.parametrize(
    "name",
    ["", "A", "1a", "-a", "a-", "a_b", "a.b", "a b", "a\n", "é", "x" * 41, "a/../b"],
)
def test_other_names_are_not_labels(name):
    assert not is_dns_label(name)


@given(name=st.text(max_size=60))
def test_label_follows_rfc_1123_up_to_40_characters(name):
    rfc = re.fullmatch(r"[a-z](?:[a-z0-9-]*[a-z0-9])?", name) is not None
    assert is_dns_label(name) == (rfc and len(name) <= 40)


def test_docker_resource_names_start_with_the_cluster_name():
    assert instance_name("orders", "etcd1") == "orders-etcd1"
    assert network_name("orders") == "orders-net"
    assert volume_name("orders", "etcd1") == "orders-etcd1-data"


def test_members_are_called_etcd1_and_so_on():
    assert default_member_names(3) == ("etcd1", "etcd2", "etcd3")
    assert default_member_names(2, start=4) == ("etcd4", "etcd5")
