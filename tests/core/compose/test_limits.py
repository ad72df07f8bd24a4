"""Import of resource limits and labels, which all members share."""

import pytest

from clusters.core.capabilities import DOCKER_HOST, PROCESS_HOST
from clusters.core.compose.importer import read_compose

pytestmark = pytest.mark.quick

IMAGE = "quay.io/coreos/etcd:v3.6.17"


def read(*bodies, capabilities=DOCKER_HOST):
    urls = {f"n{n}": f"http://n{n}:2380" for n in range(len(bodies))}
    cluster = ",".join(f"{name}={url}" for name, url in urls.items())
    services = {
        name: {
            "image": IMAGE,
            "command": f"etcd --name={name} --initial-advertise-peer-urls={url} "
            f"--initial-cluster={cluster}",
            **body,
        }
        for (name, url), body in zip(urls.items(), bodies, strict=True)
    }
    return read_compose(
        {"services": services}, name="a", version="", capabilities=capabilities
    )


def limits_and_labels(reading):
    assert not reading.problems, reading.problems
    request = reading.request
    return request.memory, request.cpus, request.labels


def keys(lines):
    return [(line.services, line.key) for line in lines if line.key in READ]


READ = {"mem_limit", "cpus", "labels", "deploy"}


@pytest.mark.parametrize(
    "body",
    [
        {"mem_limit": "1g", "cpus": 0.5, "labels": {"team": "storage"}},
        {"mem_limit": 1073741824, "cpus": "0.50", "labels": ["team=storage"]},
        {
            "deploy": {"resources": {"limits": {"memory": "1024M", "cpus": "0.5"}}},
            "labels": {"team": "storage"},
        },
    ],
)
def test_every_limit_and_label_syntax_is_read(body):
    reading = read(body)
    assert limits_and_labels(reading) == ("1g", "0.5", {"team": "storage"})
    assert keys(reading.changed) == []


def test_differences_between_members_are_reported():
    reading = read(
        {"mem_limit": "1g", "labels": {"team": "storage", "member": "1"}},
        {"mem_limit": "2g", "labels": {"team": "storage", "member": "2"}},
    )
    assert limits_and_labels(reading) == ("1g", "", {"team": "storage"})
    assert {*keys(reading.changed)} == {
        (("n1",), "mem_limit"),
        (("n0", "n1"), "labels"),
    }


@pytest.mark.parametrize(
    "label", ["com.docker.compose.project=b", "io.etcdpanel.cluster=b", "a=${B}"]
)
def test_reserved_and_unresolved_labels_are_dropped(label):
    reading = read({"labels": [label]})
    assert limits_and_labels(reading) == ("", "", {})
    assert keys(reading.changed) == [(("n0",), "labels")]


def test_limits_too_low_for_etcd_are_dropped():
    reading = read({"mem_limit": "32m", "cpus": 0.05})
    assert (limits_and_labels(reading), reading.problems) == (("", "", {}), ())
    assert {*keys(reading.changed)} == {(("n0",), "mem_limit"), (("n0",), "cpus")}


@pytest.mark.parametrize("none", [0, "0", "0m"])
def test_zero_is_no_limit(none):
    reading = read({"mem_limit": none, "cpus": 0})
    assert (limits_and_labels(reading), reading.problems) == (("", "", {}), ())
    assert keys(reading.changed) == []


def test_invalid_memory_size_is_rejected():
    (problem,) = read({"mem_limit": "much"}).problems
    assert problem.code == "compose_invalid"


def test_limits_and_labels_are_ignored_for_processes():
    reading = read({"mem_limit": "1g", "labels": {"a": "b"}}, capabilities=PROCESS_HOST)
    assert limits_and_labels(reading) == ("", "", {})
    assert len(keys(reading.changed)) == 2
