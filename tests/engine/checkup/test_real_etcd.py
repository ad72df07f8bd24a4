"""The check-up of managed and external clusters on real etcd."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from django.utils import timezone

from clusters import actions
from clusters.core.request import ClusterRequest
from clusters.engine.analysis.kubernetes import refresh_kubernetes
from clusters.engine.checkup.collector import collect_due
from clusters.engine.health import full_check
from clusters.etcd.compat import etcdrpc, open_client
from clusters.models import CheckupEvidence, Cluster
from clusters.pki import certificates
from clusters.queries.checkup.report import checkup_report
from clusters.queries.external.certificates import served_certificates
from clusters.queries.members.change_requests import ChangeRequest
from tests.engine.conftest import ACTOR
from tests.engine.external import backups
from tests.engine.external.rows import store_external
from tests.pki.authorities import authority, leaf
from tests.support import dependencies
from tests.support.external.external_etcd import ROOT_PASSWORD, running_etcd
from tests.support.ports import free_ports
from tests.up.panels import until

pytestmark = pytest.mark.real

process_host = backups.process_host
MIB = 1024**2


@pytest.fixture(autouse=True)
def _few_revisions(monkeypatch):
    monkeypatch.setattr("clusters.core.advice.space_risks.MIN_REVISIONS", 10)


def fill(port, size=12 * MIB):
    """Rewrite one key until the database has this size, and return the revision."""
    with open_client("127.0.0.1", port, 30) as client:
        while client.maintenancestub.Status(etcdrpc.StatusRequest()).dbSize < size:
            revision = client.put("key", b"x" * (MIB // 4)).header.revision
            client.hash()  # commits, so that the size is current
    return revision


def report_when(name, condition=lambda report: True):
    """Check the cluster's health and collect its evidence until the condition holds."""

    def report():
        cluster = Cluster.objects.get(name=name)
        full_check.observe_cluster(cluster)
        CheckupEvidence.objects.update(due_at=timezone.now() - timedelta(minutes=1))
        collect_due()
        found = checkup_report(name)
        return found if found.collected_at and condition(found) else None

    return until(report)


def codes(results):
    return {result.code for result in results}


def has(*expected):
    return lambda report: codes(report.items) >= set(expected)


def test_managed_cluster_is_fixed_by_the_proposed_actions(process_host, finish):
    client, peer = free_ports(2)
    request = ClusterRequest(
        name="shop",
        size=1,
        version=dependencies.etcd_dir("3.5").name,
        client_ports=(client,),
        peer_ports=(peer,),
        options={"quota_backend_bytes": 16 * MIB},
    )
    assert finish(actions.create_cluster(ACTOR, request)).state == "succeeded"
    fresh = report_when("shop", lambda r: codes(r.unchecked) == {"backup_problem"})
    assert [(i.code, i.severity) for i in fresh.items] == [
        ("no_authentication", "info"),
        ("no_offsite_backup", "info"),
        ("no_panel_archive", "info"),
    ]
    assert collect_due() == 0

    revision = fill(client)
    full = report_when("shop", has("no_compaction", "quota"))
    assert f"all {revision} revisions" in full.item("no_compaction").evidence[0]
    assert (
        full.item("quota").commands[0].startswith("etcdpanel cluster fix-space shop ")
    )

    def run(kind):
        operation = actions.change_members(ACTOR, "shop", ChangeRequest(kind=kind))
        assert finish(operation).state == "succeeded"

    run("compact")
    assert collect_due() == 1
    assert "no_compaction" in codes(checkup_report("shop").passed)
    with open_client("127.0.0.1", client, 30) as etcd:
        etcd.put("other", "releases the compacted pages")
    report_when("shop", has("fragmentation"))
    run("defragment")
    remaining = {"no_authentication", "no_offsite_backup", "no_panel_archive"}
    report_when("shop", lambda report: codes(report.items) == remaining)


@pytest.mark.parametrize("moment", ["first write", "nearly full", "analysis"])
def test_kubernetes_is_soon_found_in_a_managed_cluster(process_host, finish, moment):
    client, peer = free_ports(2)
    request = ClusterRequest(
        name="shop",
        size=1,
        version=dependencies.etcd_dir("3.5").name,
        client_ports=(client,),
        peer_ports=(peer,),
        options={"quota_backend_bytes": 16 * MIB, "auto_compaction_retention": "1h"},
    )
    assert finish(actions.create_cluster(ACTOR, request)).state == "succeeded"
    if moment == "nearly full":
        fill(client, 13 * MIB)
    report_when("shop")
    cluster = Cluster.objects.get()
    assert CheckupEvidence.read(cluster).has_kubernetes is False
    with open_client("127.0.0.1", client, 30) as etcd:
        etcd.put("/registry/namespaces/kube-system", "")
    full_check.observe_cluster(cluster)
    if moment == "nearly full":
        assert collect_due() == 0
        cluster.operations.update(finished_at=timezone.now() - timedelta(minutes=3))
        CheckupEvidence.objects.update(started_at=timezone.now() - timedelta(minutes=2))
    if moment == "analysis":
        refresh_kubernetes(cluster)
    else:
        assert collect_due() == 1
    assert (CheckupEvidence.read(cluster).has_kubernetes, collect_due()) == (True, 0)


def test_external_cluster_with_many_risks_is_only_read(db, tmp_path):
    flags = ["--advertise-client-urls=http://etcd.invalid:2379"]
    flags += [f"--quota-backend-bytes={16 * MIB}", "--initial-cluster-token=planted"]
    with running_etcd(tmp_path, 2, "3.4", flags=flags) as etcd:
        port = int(etcd.urls[0].rpartition(":")[2])
        revision = fill(port)
        store_external("prod", etcd.settings)
        report = report_when("prod", has("no_compaction", "quota"))
        assert codes(report.items) - {"release_data_loss"} == {
            *("release_unsupported", "even_size", "no_compaction", "quota"),
            *("no_tls", "no_authentication", "no_offsite_backup"),
        }
        assert "http://etcd.invalid:2379" in report.item("no_tls").evidence[0]
        assert "planted" not in str(CheckupEvidence.objects.get().values)

        etcd.etcdctl("compact", "20", "--physical")
        report_when("prod", lambda report: "no_compaction" in codes(report.passed))
        history = CheckupEvidence.objects.get().values["history"]
        assert (history["oldest"], history["revision"]) == (20, revision)
        with open_client("127.0.0.1", port, 30) as client:
            leases = client.leasestub.LeaseLeases(etcdrpc.LeaseLeasesRequest())
        assert (leases.header.revision, len(leases.leases)) == (revision, 0)


def test_certificates_and_history_are_read_from_a_grpc_only_port(
    db, tmp_path, monkeypatch
):
    issue = certificates.issue
    monkeypatch.setattr(
        certificates, "issue", lambda *given: issue(*given, timedelta(days=20))
    )
    (http_port,) = free_ports(1)
    flags = [f"--listen-client-http-urls=https://127.0.0.1:{http_port}"]
    flags += ["--advertise-client-urls=https://etcd.invalid:2379"]
    with running_etcd(tmp_path, 1, "3.5", tls=True, flags=flags) as etcd:
        for number in range(3):
            etcd.etcdctl("put", "key", str(number))
        etcd.etcdctl("compact", "3")
        retired = certificates.create_ca("retired", datetime(2000, 1, 1, tzinfo=UTC))
        bundle = retired.certificate + etcd.settings.ca
        store_external("k3s", replace(etcd.settings, ca=bundle))
        report = report_when(
            "k3s", lambda report: "no_compaction" in codes(report.passed)
        )
        assert CheckupEvidence.objects.get().values["history"]["oldest"] == 3
        assert "in 20 days" in report.item("server_certificate_expiring").title
        assert report.item("client_certificate_expiring").severity == "warning"
        assert codes(report.passed) >= {"no_tls", "no_authentication", "ca_expiring"}
        assert codes(report.unchecked) == {"quota", "v2_keys", "backup_problem"}


def test_a_ca_counts_anywhere_in_the_chain(db, tmp_path):
    root = authority("root", days=(-1, 3650))
    issuing = authority("issuing", root, days=(-1, 3))
    server = leaf(issuing, "127.0.0.1", name="node")
    with running_etcd(tmp_path, tls=True) as etcd:
        (tmp_path / "pki/server.crt").write_text(server.pem + issuing.pem)
        (tmp_path / "pki/server.key").write_text(server.key)
        store_external("prod", replace(etcd.settings, ca=root.pem))
        report = report_when("prod", has("ca_expiring"))
    item = report.item("ca_expiring")
    assert item.severity == "critical"
    assert [line.partition(":")[0] for line in item.evidence] == ["CN=issuing"]
    assert "--cert-file" in item.fix
    assert "server_certificate_expiring" in codes(report.passed)
    (member,) = served_certificates("prod").members
    assert [(one.subject, one.expires_soon) for one in member.chain] == [
        ("CN=node", False),
        ("CN=issuing", True),
        ("CN=root", False),
    ]


def test_history_is_read_with_a_password(db, tmp_path):
    with running_etcd(tmp_path) as etcd:
        for number in range(12):
            etcd.etcdctl("put", "key", str(number))
        etcd.enable_auth()
        store_external("prod", etcd.settings)
        report = report_when("prod", has("no_compaction"))
    assert "no_authentication" in codes(report.passed)
    assert ROOT_PASSWORD not in str(CheckupEvidence.objects.get().values)
