"""The write check against every etcd release, with and without authentication."""

import uuid
from dataclasses import replace
from types import SimpleNamespace

import pytest

from clusters.core.etcd.access import Credentials
from clusters.core.health.write_blockers import CORRUPT, NOSPACE, Alarm
from clusters.core.outcome import Done, NotYet
from clusters.core.plan.writes import verify_writes
from clusters.engine.job import Job
from clusters.engine.operations.executor import execute_step
from clusters.etcd.compat import etcdrpc, open_client
from clusters.etcd.connection import EtcdConnection
from clusters.etcd.maintenance import EtcdMaintenance
from clusters.etcd.status import probe
from tests.etcd.test_auth import LINES, ROOT, WRONG
from tests.etcd.test_snapshots import put
from tests.etcd.test_status import TIMEOUT, enable_auth
from tests.up.panels import until

pytestmark = [
    pytest.mark.django_db,
    pytest.mark.guarantee,
    pytest.mark.parametrize("line", LINES),
    pytest.mark.real,
]

FORMER_MEMBER = 0xABC


def activate(endpoint, kind, member_id):
    host, _, port = endpoint.rpartition(":")
    request = etcdrpc.AlarmRequest(action="ACTIVATE", memberID=member_id, alarm=kind)
    with open_client(host, int(port), TIMEOUT) as client:
        client.maintenancestub.Alarm(request)


def verify(site, login=None, *, restores_snapshot=False):
    """Run the write check with these stored credentials and return its outcome."""

    class Patient(EtcdConnection):
        def probe(self, member, _timeout):
            return super().probe(member, TIMEOUT)

    credentials = Credentials(login=login)
    etcd = Patient(lambda name: replace(site.access(name), credentials=credentials))
    job = Job(
        spec=site.spec,
        step=verify_writes(site.spec),
        backends=SimpleNamespace(etcd=lambda _: etcd),
        operation=str(uuid.uuid4()),
        fence=1,
        guard=lambda: None,
        stop=lambda: False,
        progress=lambda _numbers: None,
        restores_snapshot=restores_snapshot,
    )
    return until(
        lambda: execute_step(job), holds=lambda outcome: not isinstance(outcome, NotYet)
    )


def test_only_obsolete_alarms_are_disarmed(site_with, line):
    site = site_with(line, 1)
    before = site.build()["etcd1"]
    endpoint = before.endpoint
    activate(endpoint, NOSPACE, FORMER_MEMBER)
    activate(endpoint, NOSPACE, before.member_id)
    activate(endpoint, CORRUPT, FORMER_MEMBER)
    activate(endpoint, CORRUPT, 0)

    assert str(verify(site).message) == "the cluster accepted a test write"
    assert probe(endpoint, TIMEOUT).revision == before.revision
    put(endpoint, "key", "value")

    activate(endpoint, CORRUPT, before.member_id)
    failed = verify(site)
    assert failed.code == "writes_blocked"
    assert "CORRUPT alarm on etcd1" in str(failed.why)
    assert EtcdMaintenance(endpoint).alarms() == {Alarm(CORRUPT, before.member_id)}


def test_a_database_over_its_quota_fails_before_any_alarm(site_with, line):
    site = site_with(line, 1)
    site.spec = replace(site.spec, options={"quota_backend_bytes": 4096})
    site.build()
    failed = verify(site)
    assert failed.code == "writes_blocked"
    assert f"etcdpanel cluster show {site.spec.name}" in str(failed.advice)


def test_missing_credentials_never_hide_an_alarm(site_with, line):
    site = site_with(line, 1)
    endpoint = site.build()["etcd1"].endpoint
    activate(endpoint, NOSPACE, FORMER_MEMBER)
    enable_auth(site.spec.members[0])

    for credentials in (WRONG, None):
        outcome = verify(site, credentials)
        # Older releases let anybody disarm an alarm.
        if EtcdMaintenance(endpoint, ROOT).alarms():
            assert outcome.code == "writes_blocked"
            assert "etcdpanel auth set-credentials" in str(outcome.advice)
        else:
            assert isinstance(outcome, Done)

    assert str(verify(site, ROOT).message) == "the cluster accepted a test write"
    assert isinstance(verify(site, WRONG), Done)
    assert isinstance(verify(site), Done)
