"""What keeps the panel out of a cluster that wants a login."""

from clusters.core.errors import BackendError, Unavailable
from clusters.core.observed import NO_LEADER, MemberReport
from clusters.core.spec import ClusterSpec
from clusters.core.text import say
from clusters.etcd.logins import login_needed, login_refused
from clusters.models import Cluster
from clusters.models.cluster_login import LoginLostError

NO_QUORUM, UNANSWERED = "login_without_quorum", "login_unanswered"


def shut_out(spec: ClusterSpec, said: MemberReport) -> BackendError | None:
    """Why a member does not let the panel in; None when it does, or wants no login."""
    if not said.wants_login or said.is_authenticated:
        return None
    try:
        login = Cluster.objects.get(name=spec.name).login
    except LoginLostError as error:
        return error
    if login is None or said.is_login_refused:
        return login_refused(login) if login else login_needed()
    if said.error == NO_LEADER:
        return without_quorum()
    text = say(
        "{name} has not answered the authentication request yet.", name=said.endpoint
    )
    return Unavailable(text, code=UNANSWERED)


def without_quorum() -> Unavailable:
    return Unavailable(
        say("etcd cannot authenticate users without a quorum."),
        code=NO_QUORUM,
        advice=say("Start the other members first, or recover the cluster."),
    )
