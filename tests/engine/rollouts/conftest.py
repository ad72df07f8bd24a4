"""Files of definitions, and a runner for their rollouts."""

import json

import pytest

from clusters.actions.rollouts import runner
from clusters.engine.health import full_check
from clusters.models import Cluster, Operation
from clusters.queries.rollouts.views import rollout_view


def file_of(*clusters):
    return json.dumps({"clusters": clusters}).encode()


@pytest.fixture
def run(host, finish):
    """Return a function that advances rollouts until they end or wait."""

    def advance(plan=None):
        while True:
            for cluster in Cluster.objects.all():
                full_check.observe_cluster(cluster)
            runner.advance_rollouts()
            if not (active := Operation.objects.filter(finished_at=None).first()):
                return plan and rollout_view(plan.rollout)
            finish(active)

    return advance
