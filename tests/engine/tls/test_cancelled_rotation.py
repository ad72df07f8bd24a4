"""A rotation that is cancelled after the members have switched certificates."""

from clusters import actions
from clusters.core.plan import StepKind
from clusters.core.tls_state import TlsMode, TlsState
from clusters.engine.operations import step_runner
from clusters.models import Cluster
from clusters.queries.members.tls_status import tls_status
from tests.engine.change_helpers import assert_healthy
from tests.engine.conftest import ACTOR
from tests.engine.tls.test_stages import request

SWITCHED = TlsState(mode=TlsMode.ON, trusted=(1, 2), issuer=2)


def test_all_members_end_with_the_same_certificates(form, finish, monkeypatch):
    form(tls=True)
    assert finish(request("rotate_ca")).state == "succeeded"
    operation, record = request("finish_rotation"), step_runner.StepRunner._record

    def cancel_after_a_restart(runner, updated, lines):
        record(runner, updated, lines)
        if any(step.kind == StepKind.AWAIT_MEMBER for step in updated):
            actions.cancel_operation(ACTOR, operation.pk)
            monkeypatch.setattr(step_runner.StepRunner, "_record", record)

    monkeypatch.setattr(step_runner.StepRunner, "_record", cancel_after_a_restart)
    assert finish(operation).state == "cancelled"

    spec = Cluster.objects.get().to_spec()
    assert {spec.tls, *map(spec.tls_of, spec.members)} == {SWITCHED}
    assert "only the old ca.crt cannot connect" in tls_status("a").next_step[0]
    assert_healthy(3)
