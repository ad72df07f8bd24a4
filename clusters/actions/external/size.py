"""Accept that an external cluster has fewer voters than before, or keeps learners."""

from functools import partial

from django.db import transaction
from django.db.models import F

from clusters.actions.audit import record
from clusters.actions.enqueue import enqueue_cluster_check
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.refresh import refresh_observation
from clusters.actions.submission import Actor
from clusters.core.errors import ConflictError
from clusters.core.external.expected_size import ExpectedSize
from clusters.core.text import Text, say
from clusters.models import Cluster, ExternalCluster
from clusters.queries.cluster_rows import fresh_facts
from clusters.queries.external.connection_choices import require_connection
from clusters.queries.health.summaries import IS_FRESH


@action("cluster.accept_size", Policy.CHANGE_CLUSTER, cluster="name")
def accept_cluster_size(actor: Actor, name: str, *, size: int | None = None) -> int:
    """Expect the voters and learners that the cluster now has; return its size.

    `size` is the number of voters that the user saw. Raises ConflictError if there are
    others, or if the panel cannot tell. Idempotent.
    """
    require_connection(name)
    refresh_observation(name)
    rows = Cluster.objects.filter(pk=find_cluster(name).pk)
    with transaction.atomic():
        rows.select_for_update().first()  # keep a health check from storing meanwhile
        joined = rows.select_related("observation", "external")
        cluster = joined.annotate(is_fresh=IS_FRESH).get()
        old, new = cluster.external.expected, _read_current(cluster, size)
        if (new.size, new.learners) == (old.size, old.learners):
            return new.size
        record(
            actor,
            cluster=cluster,
            old={"size": old.size, "learners": [*old.learners]},
            new={"size": new.size, "learners": [*new.learners]},
        )
        # The new generation drops the result of a check that is under way.
        rows.update(generation=F("generation") + 1, next_check_at=None)
        ExternalCluster.objects.filter(pk=cluster.pk).update(size_record=new.as_json())
        transaction.on_commit(partial(enqueue_cluster_check, cluster.pk))
    refresh_observation(name)
    return new.size


def _read_current(cluster: Cluster, shown: int | None) -> ExpectedSize:
    facts, name = fresh_facts(cluster), cluster.name
    if not (voters := tuple(facts.get("voters", ()))):
        text = say(
            "The panel cannot tell how many voters {name} has, because no recent "
            "health check has seen its members serve as one cluster.",
            name=name,
        )
        raise _refusal(name, text)
    if shown not in {None, len(voters)}:
        text = say(
            "The size of {name} is {count}, not {size}.",
            name=name,
            count=len(voters),
            size=shown or 0,
        )
        raise _refusal(name, text)
    learners = (m.id for m in cluster.external.members if m.is_learner and m.name)
    return ExpectedSize(size=len(voters), voters=voters, learners=(*sorted(learners),))


def _refusal(name: str, text: Text) -> ConflictError:
    advice = say("Check its page, or run `etcdpanel cluster show {name}`.", name=name)
    return ConflictError(text, code="size_not_seen", advice=advice)
