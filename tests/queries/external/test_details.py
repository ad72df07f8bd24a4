"""An external cluster is read through the same queries as a managed one."""

import json

import pytest

from clusters import queries
from clusters.api.responses.base import serialize
from clusters.api.responses.clusters import ClusterAnswer
from clusters.core.external.members import ExternalMember
from clusters.core.external.settings import ConnectionSettings
from clusters.core.spec import HostKind
from clusters.models import Cluster, ExternalCluster

pytestmark = [pytest.mark.django_db, pytest.mark.quick]

URL = "https://[::1]:2379"
SETTINGS = ConnectionSettings(
    endpoints=(URL,),
    ca="planted-ca",
    certificate="planted-certificate",
    key="planted-key",
    user="back up",
    password="planted-password",
)


def store(name: str, names: list[str]) -> Cluster:
    cluster = Cluster.objects.create(
        name=name, size=len(names), host_kind=HostKind.EXTERNAL
    )
    members = [
        ExternalMember(id=f"a{n}", name=text, endpoint="" if n else URL).as_json()
        for n, text in enumerate(names)
    ]
    external = ExternalCluster(cluster=cluster, listed_members=members)
    external.set_settings(SETTINGS)
    external.save()
    return cluster


def test_the_resource_names_the_credentials_but_holds_no_secret() -> None:
    store("k8s", ["CP.example.com", "twin", "twin", ""])
    body = serialize(ClusterAnswer, queries.cluster_page("k8s"))
    assert "planted" not in json.dumps(body)
    assert (body["is_managed"], body["tls"], body["hosts"]) == (False, True, [])
    assert body["external"] == {
        "metrics_urls": {},
        "endpoints": [URL],
        "via": "",
        "server_name": "",
        "user": "back up",
        "has_ca": True,
        "has_certificate": True,
        "has_password": True,
        "are_credentials_lost": False,
        "allows_maintenance": False,
        "allows_key_writes": False,
    }
    assert [m["name"] for m in body["members"]] == ["CP.example.com", "a1", "a2", "a3"]
    assert body["failures_survived"] == 0
    assert "'--user=back up'" in body["etcdctl"]


def test_a_cluster_without_listed_members_can_be_shown() -> None:
    store("new", [])
    page = queries.cluster_page("new")
    assert (page.members, page.cluster_id, page.client_urls) == ((), "", (URL,))
    assert [row.is_managed for row in queries.cluster_list()[0]] == [False]
