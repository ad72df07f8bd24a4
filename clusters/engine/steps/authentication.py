"""The step that enables authentication on an imported cluster."""

from dataclasses import dataclass

from clusters.core.auth.calls import AuthCall, Method
from clusters.core.auth.planning import PlanningContext, plan_first_enabling
from clusters.core.auth.state import ROOT, AuthState
from clusters.core.errors import BackendError, Unavailable
from clusters.core.outcome import Done, Outcome
from clusters.core.text import say
from clusters.core.tls_state import TlsMode
from clusters.engine.auth.changes import panel_login, store_state
from clusters.engine.job import Job
from clusters.engine.probes import probe_members
from clusters.engine.steps.base import StepHandler
from clusters.etcd.auth_store import AuthStore
from clusters.models import Cluster
from clusters.models.auth import known_clients
from clusters.models.secrets.credentials import encrypt_login


@dataclass(frozen=True, slots=True)
class ObservedAuth:
    """A cluster's users and roles, and the member's service that reported them."""

    cluster: Cluster
    store: AuthStore
    state: AuthState


class EnableAuth(StepHandler):
    """Add root with the imported password, and the panel's own user; then enable.

    The request stored root's password as the panel's credentials. They are replaced
    once etcd has it, so whenever a worker dies, one of the two has the password.
    """

    def observe(self, job: Job) -> ObservedAuth:
        job.reports.clear()  # earlier ones say that authentication is off
        reports = probe_members(job.spec, job.backends)
        member = next((m for m in job.spec.voters if reports[m.name].serves), None)
        if member is None:
            text = say("No member of {name} is serving.", name=job.spec.name)
            raise Unavailable(text, code="no_quorum")
        cluster = Cluster.objects.get(name=job.spec.name)
        store = job.etcd.auth_store(member.name)
        store_state(cluster, state := store.read())
        return ObservedAuth(cluster, store, state)

    def evaluate(self, job: Job, observed: ObservedAuth) -> Outcome | None:
        is_on = observed.state.enabled
        return Done(message=say("authentication is on")) if is_on else None

    def apply(self, job: Job, observed: ObservedAuth) -> None:
        cluster, stored = observed.cluster, observed.cluster.login
        password = stored.password if stored and stored.user == ROOT else None
        if password is None and ROOT not in observed.state.users:
            raise BackendError(
                say("The panel no longer has the imported password of root."),
                code="authentication_not_imported",
                advice=say("Delete the cluster, and import the file again."),
            )
        clients = known_clients(cluster)
        own = None if clients.tls == TlsMode.ON else panel_login(cluster)
        now = PlanningContext(observed.state, clients, own)
        calls = plan_first_enabling(now, password)
        for call in filter(_is_for_root, calls):
            observed.store.apply(call)
        job.guard()
        sealed = encrypt_login(own) if own else ""
        Cluster.objects.filter(pk=cluster.pk).update(sealed_login=sealed)
        for call in calls:
            if not _is_for_root(call):
                observed.store.apply(call)


def _is_for_root(call: AuthCall) -> bool:
    return call.user == ROOT or call.method == Method.ADD_ROLE
