"""Pin each process host to the home that has its members, and report absent workers.

To a worker with another home the host would look empty, and its members lost.
"""

import time
from collections.abc import Callable
from datetime import timedelta

from django.db import transaction
from django.db.models import BooleanField, ExpressionWrapper, Q, QuerySet
from django.db.models.functions import Now

from clusters.core.observed import HostFacts
from clusters.engine import routing, wiring
from clusters.engine.worker_identity import WORKER_ABSENT, worker_absent_error
from clusters.models import Cluster, Host, Observation
from clusters.models.clusters.formation import has_formed

# Three times the interval at which a worker checks its hosts.
ABSENT_AFTER = timedelta(seconds=30)
# A running worker checks a new or changed host within two seconds.
FIRST_CHECK_SECONDS = 10.0
# The pin of a host whose members predate pins and are in no running worker's home.
UNKNOWN_HOME = "unknown"

# When this process first saw each host without an observation.
_unchecked_since: dict[int, float] = {}


def adopt_hosts() -> bool:
    """Take the process hosts that this worker should have; return whether any."""
    identity = wiring.get_worker_identity()
    if not identity.home:
        return False
    adopted = 0
    for host in _with_freshness(
        routing.foreign_hosts().filter(identity.permitted_hosts_filter)
    ):
        clusters = list(Cluster.objects.filter(members__host=host).distinct())
        if _should_adopt(host, clusters):
            unchanged = Host.objects.filter(pk=host.pk, engine_id=host.engine_id)
            rows = unchanged if clusters else unchanged.filter(members=None)
            adopted += rows.update(engine_id=identity.home)
    return bool(adopted)


def is_foreign(find_foreign_host: Callable[[], Host | None]) -> bool:
    """Return whether some work needs a host that this worker lacks and cannot adopt."""
    if find_foreign_host() is None:
        return False
    return not adopt_hosts() or find_foreign_host() is not None


def review_foreign_hosts() -> None:
    """Adopt what this worker should have, and mark the hosts that nobody checks."""
    hosts = _foreign_hosts()
    if hosts and adopt_hosts():
        hosts = _foreign_hosts()
    for pk in _unchecked_since.keys() - {h.pk for h in hosts if not _observation(h)}:
        _unchecked_since.pop(pk, None)
    for host in hosts:
        if _is_unattended(host) and not _is_marked_absent(host):
            _mark_absent(host)


@routing.compiled_for_worker
def _foreign_hosts() -> QuerySet[Host]:
    return _with_freshness(routing.foreign_hosts())


def _should_adopt(host: Host, clusters: list[Cluster]) -> bool:
    is_absent = _is_marked_absent(host)
    # A change of the host's `worker` deletes its observation.
    is_attended = _observation(host) and not (is_absent or _is_unattended(host))
    if host.engine_id and is_attended:
        return False
    if not clusters or wiring.has_member_data(host, clusters):
        return True
    # Without a pin: no member has run yet, or a user has accepted their loss.
    return not host.engine_id and (is_absent or not any(map(has_formed, clusters)))


def _with_freshness(hosts: QuerySet[Host]) -> QuerySet[Host]:
    is_fresh = Q(observation__seen_at__gt=Now() - ABSENT_AFTER)
    return hosts.select_related("observation").annotate(
        is_fresh=ExpressionWrapper(is_fresh, output_field=BooleanField())
    )


def _observation(host: Host) -> Observation | None:
    return getattr(host, "observation", None)


def _is_unattended(host: Host) -> bool:
    if _observation(host) is not None:
        return not vars(host)["is_fresh"]
    now = time.monotonic()
    return now - _unchecked_since.setdefault(host.pk, now) >= FIRST_CHECK_SECONDS


def _is_marked_absent(host: Host) -> bool:
    observation = _observation(host)
    return observation is not None and observation.code == WORKER_ABSENT


@transaction.atomic
def _mark_absent(host: Host) -> None:
    """Store the result, unless the host was changed or checked meanwhile."""
    rows = Host.objects.filter(pk=host.pk, engine_id=host.engine_id, **host.connection)
    checked = Observation.objects.filter(host=host, seen_at__gt=Now() - ABSENT_AFTER)
    if not rows.select_for_update().exists() or checked.exists():
        return
    if wiring.get_worker_identity().home and host.members.exists():
        rows.filter(engine_id="").update(engine_id=UNKNOWN_HOME)
    error = worker_absent_error(host)
    facts = HostFacts(
        usable=False, code=WORKER_ABSENT, reason=error.text, cure=error.advice
    )
    Observation.keep("unusable", facts.as_json(), host=host)
