"""Limits and labels of a Compose file, which all members of a cluster share."""

import pytest

from clusters.core.capabilities import DOCKER_HOST, PROCESS_HOST
from clusters.core.compose.reading import read_compose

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


def taken(reading):
    assert not reading.problems, reading.problems
    asked = reading.request
    return asked.memory, asked.cpus, asked.labels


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
def test_each_way_of_writing_them_is_read(body):
    reading = read(body)
    assert taken(reading) == ("1g", "0.5", {"team": "storage"})
    assert keys(reading.changed) == []


def test_what_differs_between_members_is_told():
    reading = read(
        {"mem_limit": "1g", "labels": {"team": "storage", "member": "1"}},
        {"mem_limit": "2g", "labels": {"team": "storage", "member": "2"}},
    )
    assert taken(reading) == ("1g", "", {"team": "storage"})
    assert {*keys(reading.changed)} == {
        (("n1",), "mem_limit"),
        (("n0", "n1"), "labels"),
    }


@pytest.mark.parametrize(
    "label", ["com.docker.compose.project=b", "io.etcdpanel.cluster=b", "a=${B}"]
)
def test_labels_that_mislead_or_have_no_value_are_left_out(label):
    reading = read({"labels": [label]})
    assert taken(reading) == ("", "", {})
    assert keys(reading.changed) == [(("n0",), "labels")]


def test_a_limit_with_which_etcd_does_not_work_is_left_out():
    reading = read({"mem_limit": "32m", "cpus": 0.05})
    assert (taken(reading), reading.problems) == (("", "", {}), ())
    assert {*keys(reading.changed)} == {(("n0",), "mem_limit"), (("n0",), "cpus")}


@pytest.mark.parametrize("none", [0, "0", "0m"])
def test_zero_is_no_limit(none):
    reading = read({"mem_limit": none, "cpus": 0})
    assert (taken(reading), reading.problems) == (("", "", {}), ())
    assert keys(reading.changed) == []


def test_what_is_no_size_is_refused():
    (problem,) = read({"mem_limit": "much"}).problems
    assert problem.code == "compose_invalid"


def test_processes_have_none_of_it():
    reading = read({"mem_limit": "1g", "labels": {"a": "b"}}, capabilities=PROCESS_HOST)
    assert taken(reading) == ("", "", {})
    assert len(keys(reading.changed)) == 2
