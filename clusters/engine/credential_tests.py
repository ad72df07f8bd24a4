"""Test etcd credentials that users entered, and store those that etcd accepts."""

import uuid
from datetime import timedelta

from django.db import transaction
from django.db.models import QuerySet
from django.db.models.functions import Now

from clusters.core.errors import BackendError, Unavailable
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.spec import ClusterSpec
from clusters.core.text import say
from clusters.engine import routing, wiring
from clusters.engine.health.cluster_id import exclude_foreign_reports
from clusters.engine.probes import probe_members
from clusters.engine.steps.authentication import no_quorum_auth_error
from clusters.models import Cluster, LoginTrial
from clusters.models.credential_test import LIFETIME, CredentialTestState

# After this long, the sweep assumes that the task message was lost.
_MESSAGE_GRACE_PERIOD = timedelta(seconds=1)


def get_pending_credential_tests() -> list[uuid.UUID]:
    """Return the tests whose message was lost, and delete expired ones."""
    LoginTrial.objects.filter(created_at__lt=Now() - LIFETIME).delete()
    pending = _own_tests().filter(state=CredentialTestState.ASKED)
    late = pending.filter(created_at__lt=Now() - _MESSAGE_GRACE_PERIOD)
    return list(late.values_list("pk", flat=True))


def run_credential_test(trial_id: uuid.UUID) -> None:
    """Test credentials and store them only if etcd accepts them. Idempotent."""
    rows = _own_tests().select_related("cluster")
    attempt = rows.filter(pk=trial_id, state=CredentialTestState.ASKED).first()
    if attempt is None:
        return
    try:
        _authenticate(attempt.cluster.to_spec(), attempt.login)
    except BackendError as error:
        problem = {
            "code": error.code,
            "text": error.text.as_json(),
            "advice": error.advice.as_json(),
            "is_away": isinstance(error, Unavailable),
        }
        attempt.end(CredentialTestState.REFUSED, problem)
        return
    with transaction.atomic():
        if attempt.end(CredentialTestState.KEPT):
            clusters = Cluster.objects.filter(pk=attempt.cluster_id)
            clusters.update(sealed_login=attempt.sealed_login)


def _own_tests() -> QuerySet[LoginTrial]:
    return LoginTrial.objects.exclude(routing.on_foreign_host("cluster"))


def _authenticate(spec: ClusterSpec, login: EtcdLogin) -> None:
    backends = wiring.build_backends(spec)
    reports = exclude_foreign_reports(spec, probe_members(spec, backends))
    reachable = [m for m in spec.voters if reports[m.name].reachable]
    if not reachable:
        text = say("No member of {name} answers.", name=spec.name)
        raise Unavailable(text, code="no_member")
    serving = [member for member in reachable if reports[member.name].serves]
    if not serving:
        raise no_quorum_auth_error()
    backends.etcd(spec).try_login(serving[0].name, login)
