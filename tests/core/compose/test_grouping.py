"""Compose files that contain several clusters, and selecting one."""

import pytest

from clusters.core.compose.importer import read_compose
from tests.core.compose.test_importer import codes, format_lines, member

pytestmark = pytest.mark.quick


def cluster(prefix, flags=""):
    """Three services; every cluster has the same member names."""
    urls = {n: f"http://{prefix}{n}:2380" for n in (1, 2, 3)}
    peers = ",".join(f"m{n}={url}" for n, url in urls.items())
    return {
        f"{prefix}{n}": member(
            command=f"etcd --name m{n} --initial-cluster {peers} "
            f"--initial-advertise-peer-urls {url} {flags}"
        )
        for n, url in urls.items()
    }


def read(service):
    services = cluster("a") | cluster("b", "--cert-file /c --key-file /k")
    return read_compose({"services": services}, name="x", version="", service=service)


def test_the_clusters_are_listed_in_one_problem():
    (problem,) = read("").problems
    assert "2 separate clusters: a1, a2, a3; b1, b2, b3." in str(problem.text)


def test_service_selects_its_whole_cluster():
    reading = read("a2")
    assert reading.request.member_names == ("m1", "m2", "m3")
    assert "b1, b2, b3 | Ignored: it belongs to another cluster." in format_lines(
        reading.changed
    )


def test_tls_applies_only_to_the_cluster_that_has_its_flags():
    reading = read("b1")
    assert reading.request.tls
    (note,) = (line for line in format_lines(reading.changed) if "TLS" in line)
    assert note.startswith("b1, b2, b3: --cert-file, --key-file")
    assert not read("a1").request.tls


def test_an_unknown_service_is_refused():
    assert codes(read("c")) == ["compose_service_unknown"]
