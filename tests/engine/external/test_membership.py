"""What a survey stores about an external cluster."""

import json

import pytest

from clusters.core.external.survey import EndpointAnswer, build_survey
from clusters.core.observed import ListedMember, MemberReport
from clusters.engine.external.membership import store_survey
from clusters.models import Cluster, ExternalCluster


@pytest.fixture
def cluster(db):
    row = Cluster.objects.create(name="prod", size=1, host_kind="external", etcd_id="1")
    ExternalCluster.objects.create(cluster=row)
    return row


def survey(name):
    listed = ListedMember(id=15, name=name, peer_urls=(), client_urls=())
    report = MemberReport(
        endpoint="a:2379", reachable=True, cluster_id=1, member_id=15, members=(listed,)
    )
    return build_survey([EndpointAnswer(url="http://a:2379", report=report)], 1)


def test_late_survey_does_not_undo_an_accepted_cluster_id(cluster):
    Cluster.objects.update(etcd_id="2")
    store_survey(cluster, survey("a"))
    assert Cluster.objects.get().etcd_id == "2"


def test_name_with_nul_is_stored_without_it(cluster):
    store_survey(cluster, survey("a\0b"))
    assert "\\u0000" not in json.dumps(ExternalCluster.objects.get().listed_members)
    assert [member.name for member in Cluster.objects.get().to_spec().members] == ["f"]
