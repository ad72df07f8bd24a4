"""External clusters whose health check gets prepared answers instead of dialing."""

from dataclasses import replace
from unittest.mock import patch

from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.survey import EndpointAnswer, build_survey
from clusters.core.observed import ListedMember, MemberReport
from clusters.core.spec import HostKind
from clusters.engine.health import external_check, external_metrics
from clusters.engine.health.full_check import observe_cluster
from clusters.models import Cluster, ExternalCluster

NAMES = ("CP-1.example.com", "<b>a/b</b>", "y" * 120, "twin", "twin", "x" * 200, "a b")


def answers_of(names=NAMES, serving=1, silent=0):
    """Return the answers of the first members; the others have no endpoint."""
    members = tuple(
        ListedMember(
            id=0x8E9E05C52164694D + n,
            name=name,
            peer_urls=(f"http://etcd{n}:2380",),
            client_urls=(f"http://etcd{n}:2379",),
        )
        for n, name in enumerate(names)
    )
    report = MemberReport(
        endpoint="",
        reachable=True,
        linearizable=True,
        cluster_id=0xCDF818194E3A8C32,
        leader_id=members[0].id,
        version="3.5.36",
        db_size=30 << 20,
        db_size_in_use=20 << 20,
        revision=7,
        members=members,
    )
    refused = MemberReport(endpoint="", reachable=False, error="connection refused")
    return [
        EndpointAnswer(
            url=f"http://127.0.0.{n + 1}:9",
            report=replace(report, member_id=member.id) if n < serving else refused,
        )
        for n, member in enumerate(members[: serving + silent])
    ]


def check_with(name, answers, **settings):
    """Store the cluster if it is new, and run a health check on these answers."""
    cluster, is_new = Cluster.objects.get_or_create(
        name=name, defaults={"size": 0, "host_kind": HostKind.EXTERNAL}
    )
    if is_new:
        external = ExternalCluster(cluster=cluster)
        urls = tuple(answer.url for answer in answers)
        external.set_settings(ConnectionSettings(endpoints=urls, **settings))
        external.save()
    known_id = int(cluster.etcd_id or "0", 16)
    survey = build_survey(answers, known_id, cluster.external.members)
    with (
        patch.object(external_check, "survey_cluster", return_value=survey),
        patch.object(
            external_metrics,
            "read_if_due",
            return_value=external_metrics.Scraped(0, {}),
        ),
    ):
        observe_cluster(cluster)
    return cluster
