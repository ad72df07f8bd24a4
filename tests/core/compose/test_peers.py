"""Peer URL validation on import, matching observed etcd behavior."""

import pytest

from clusters.core.compose.importer import read_compose

pytestmark = pytest.mark.quick


def problems(listed, *flags, **body):
    words = ["etcd", "--name=a", f"--initial-cluster=a={listed}", *flags]
    service = {"image": "quay.io/coreos/etcd:v3.6.17", "command": words, **body}
    return read_compose({"services": {"a": service}}, name="shop", version="").problems


def read(listed, *flags, **body):
    return [problem.code for problem in problems(listed, *flags, **body)]


ANY = "--listen-peer-urls=http://0.0.0.0:2380"
FIXED = {"net": {"ipv4_address": "172.28.0.2"}}


@pytest.mark.parametrize(
    ("listed", "flags", "body"),
    [
        ("http://a:2380", [ANY], {}),
        ("http://172.28.0.2:2380", [ANY], {}),
        ("http://a:7001", ["--listen-peer-urls=http://0.0.0.0:7001"], {}),
        ("http://localhost:2380", [], {}),
        ("http://b:2380", [ANY], {"container_name": "b"}),
        (
            "http://172.28.0.2:2380",
            ["--initial-advertise-peer-urls=http://a:2380"],
            {"networks": FIXED},
        ),
    ],
)
def test_matching_peer_urls_are_accepted(listed, flags, body):
    assert read(listed, *flags, **body) == []


@pytest.mark.parametrize(
    ("listed", "flags", "body"),
    [
        ("http://a:2380", [], {}),
        ("http://a:2380", ["--listen-peer-urls=http://127.0.0.1:2380"], {}),
        ("http://a:2380", ["--listen-peer-urls=http://0.0.0.0:7001"], {}),
        ("http://127.0.0.1:2380", [ANY], {}),
        ("http://a:2380", ["--initial-advertise-peer-urls=http://b:2380"], {}),
        (
            "http://172.28.0.3:2380",
            ["--initial-advertise-peer-urls=http://a:2380"],
            {"networks": FIXED},
        ),
        (
            "http://10.0.0.1:2380",
            ["--initial-advertise-peer-urls=http://10.0.0.2:2380"],
            {},
        ),
    ],
)
def test_mismatched_peer_urls_are_rejected(listed, flags, body):
    assert read(listed, *flags, **body) == ["compose_peer_url"]


def test_members_defined_in_other_files_are_reported():
    peers = "http://192.0.2.1:2380,b=http://192.0.2.2:2380,c=http://192.0.2.3:2380"
    url = "--initial-advertise-peer-urls=http://192.0.2.1:2380"
    (problem,) = problems(peers, url, network_mode="host")
    assert problem.code == "compose_member_unknown"
    assert str(problem.text) == (
        "initial-cluster: This file has 1 of 3 members; b, c are probably in the "
        "files of other hosts. Put all services into one file and choose the hosts "
        "here."
    )


def test_long_url_lists_are_not_compared_pairwise():
    urls = [f"http://h{number}:1" for number in range(400)]
    advertised = ",".join(reversed(urls))
    listed = ",a=".join(urls)
    assert read(listed, f"--initial-advertise-peer-urls={advertised}") == []
    advertised = advertised.replace("//h", "//H")
    assert read(listed, f"--initial-advertise-peer-urls={advertised}") == [
        "compose_peer_url"
    ]
