"""Members that miss one short probe, as in an election, do not fail an operation."""

import pytest

from clusters import actions
from clusters.core.observed import MemberReport
from clusters.engine.probes import PROBE_TIMEOUT
from clusters.engine.steps.membership import LeaveCluster
from clusters.etcd.fake_connection import FakeConnection
from clusters.models import Cluster
from clusters.queries import ChangeRequest
from tests.engine.conftest import ACTOR

REQUESTS = {
    "compact": lambda: actions.change_members(
        ACTOR, "a", ChangeRequest(kind="compact")
    ),
    "snapshot": lambda: actions.take_snapshot(ACTOR, "a"),
}


@pytest.mark.usefixtures("cluster")
@pytest.mark.parametrize("kind", REQUESTS)
def test_slow_members_are_probed_again(kind, finish, monkeypatch, settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    operation, probe = REQUESTS[kind](), FakeConnection.probe

    def slow(etcd, member, timeout):
        endpoint = etcd.access(member).client.address
        if timeout > PROBE_TIMEOUT:
            return probe(etcd, member, timeout)
        return MemberReport(endpoint=endpoint, reachable=False, error="too late")

    monkeypatch.setattr(FakeConnection, "probe", slow)
    assert finish(operation).state == "succeeded"


@pytest.mark.usefixtures("cluster")
def test_one_slow_member_does_not_stop_a_removal(finish, monkeypatch):
    change_request, probe = (
        ChangeRequest(kind="remove", member="etcd3"),
        FakeConnection.probe,
    )
    operation = actions.change_members(
        ACTOR, "a", change_request, accept=["size_even"], confirm="etcd3"
    )
    spec = Cluster.objects.get().to_spec()
    missed = []

    def slow(etcd, member, timeout):
        endpoint = etcd.access(member).client.address
        is_slow = endpoint == spec.endpoint(spec.member("etcd2"))
        if not is_slow or timeout > PROBE_TIMEOUT:
            return probe(etcd, member, timeout)
        missed.append(endpoint)
        return MemberReport(endpoint=endpoint, reachable=False, error="too late")

    def patched_observe(handler, job, original=LeaveCluster.observe):
        with monkeypatch.context() as during_this_step:
            during_this_step.setattr(FakeConnection, "probe", slow)
            return original(handler, job)

    monkeypatch.setattr(LeaveCluster, "observe", patched_observe)
    assert finish(operation).state == "succeeded"
    assert missed
