"""Try logins that people have typed, and keep those that etcd takes."""

import uuid
from datetime import timedelta

from django.db import transaction
from django.db.models.functions import Now

from clusters.core.errors import BackendError, Unavailable
from clusters.core.login import Login
from clusters.core.spec import ClusterSpec
from clusters.core.text import say
from clusters.engine import wiring
from clusters.engine.belonging import without_strangers
from clusters.engine.probes import probe_members
from clusters.engine.steps.logins import without_quorum
from clusters.models import Cluster, LoginTrial
from clusters.models.login_trial import LIFETIME, TrialState

# So long the message of a trial may take before the sweep looks for it.
_RING_SECONDS = timedelta(seconds=1)


def waiting_logins() -> list[uuid.UUID]:
    """Trials whose message was lost; those that nobody waits for any more go."""
    LoginTrial.objects.filter(created_at__lt=Now() - LIFETIME).delete()
    asked = LoginTrial.objects.filter(state=TrialState.ASKED)
    late = asked.filter(created_at__lt=Now() - _RING_SECONDS)
    return list(late.values_list("pk", flat=True))


def settle(trial_id: uuid.UUID) -> None:
    """Try a login, and keep it only if etcd takes it; doing it twice is harmless."""
    rows = LoginTrial.objects.select_related("cluster")
    trial = rows.filter(pk=trial_id, state=TrialState.ASKED).first()
    if trial is None:
        return
    try:
        _try(trial.cluster.to_spec(), trial.login)
    except BackendError as error:
        problem = {
            "code": error.code,
            "text": error.text.as_json(),
            "advice": error.advice.as_json(),
            "is_away": isinstance(error, Unavailable),
        }
        trial.end(TrialState.REFUSED, problem)
        return
    with transaction.atomic():
        if trial.end(TrialState.KEPT):
            own = Cluster.objects.filter(pk=trial.cluster_id)
            own.update(sealed_login=trial.sealed_login)


def _try(spec: ClusterSpec, login: Login) -> None:
    tools = wiring.tools_for(spec)
    reports = without_strangers(spec, probe_members(spec, tools))
    there = [m for m in spec.voters if reports[m.name].reachable]
    if not there:
        text = say("No member of {name} answers.", name=spec.name)
        raise Unavailable(text, code="no_member")
    serving = [member for member in there if reports[member.name].serves]
    if not serving:
        raise without_quorum()
    tools.etcd(spec).try_login(serving[0].name, login)
