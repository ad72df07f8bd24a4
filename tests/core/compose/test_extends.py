"""Compose `extends` within one file."""

import pytest

from clusters.core.compose.importer import read_compose

pytestmark = pytest.mark.quick

PEERS = "a=http://a:2380,b=http://b:2380"
BASE_SERVICE = {
    "image": "quay.io/coreos/etcd:v3.6.17",
    "environment": {"ETCD_INITIAL_CLUSTER": PEERS, "ETCD_SNAPSHOT_COUNT": "5000"},
}


def read(**services):
    return read_compose({"services": services}, name="shop", version="")


def one(name, extends, environment=()):
    url = f"ETCD_INITIAL_ADVERTISE_PEER_URLS=http://{name}:2380"
    return {"extends": extends, "environment": [url, *environment]}


def test_members_inherit_from_the_base_service():
    reading = read(
        base=BASE_SERVICE, a=one("a", "base"), b=one("b", {"service": "base"})
    )
    assert reading.problems == ()
    assert reading.request.member_names == ("a", "b")
    assert reading.request.options == {"snapshot_count": 5000}
    assert "Ignored: a template for a, b, not a member." in [
        str(line.text) for line in reading.changed if line.services == ("base",)
    ]


def test_own_settings_override_inherited_ones():
    own = one("b", "a", ["ETCD_SNAPSHOT_COUNT=7000"])
    a = {**BASE_SERVICE, **one("a", ""), "environment": {**BASE_SERVICE["environment"]}}
    a["environment"]["ETCD_INITIAL_ADVERTISE_PEER_URLS"] = "http://a:2380"
    del a["extends"]
    reading = read(a=a, b=own)
    assert reading.request.member_names == ("a", "b")
    assert any("--snapshot-count is 7000 here" in str(c.text) for c in reading.changed)


@pytest.mark.parametrize(
    "extends",
    [{"file": "common.yml", "service": "etcd"}, "missing", "a"],
)
def test_unresolvable_extends_is_the_only_problem_reported(extends):
    reading = read(a=one("a", extends), app={"image": "example/app"})
    assert [problem.code for problem in reading.problems] == ["compose_extends"]


def test_inherited_settings_count_toward_the_size_limit():
    many = {
        "image": BASE_SERVICE["image"],
        "environment": [f"A{n}=1" for n in range(9000)],
    }
    reading = read(a=many, b={"extends": "a"}, c={"extends": "a"})
    assert [problem.code for problem in reading.problems] == ["compose_too_large"]


def test_extends_from_another_file_is_rejected():
    reading = read(etcd={"extends": {"file": "common.yml", "service": "etcd"}})
    assert [problem.code for problem in reading.problems] == ["compose_extends"]
