"""An exported definition stays true, and recreates its cluster. The driver is fake."""

import random

import pytest
import yaml

from clusters import actions
from clusters.actions.rollouts import requests
from clusters.models import Cluster, Snapshot
from clusters.queries import ChangeRequest
from clusters.queries.exports import export_cluster
from clusters.queries.rollouts.definitions import load_definitions
from tests.engine.conftest import ACTOR
from tests.engine.rollouts.conftest import file_of

CHOICES = {
    "size": [3, 5],
    "version": ["3.5", "3.6"],
    "tls": [True, False],
    "cluster_token": ["mine"],
    "options": [{"quota-backend-bytes": "3GB", "auto_compaction_retention": "1d"}],
    "labels": [{"team": "on", "ticket": "007"}],
    "memory": ["512m"],
    "cpus": [0.5],
    "snapshots": [
        {"hours": None},
        {"hours": "1d", "daily": 0},
        {"continuous": True, "window_hours": 72, "upload_seconds": 60},
    ],
    "defragment_thresholds": [{"percent": 30}, {"min_size": 0}, {"min_size": "4.1MB"}],
    "maintenance_window": [
        {"days": "fri-mon", "start": "22:00", "end": 4, "time_zone": "asia/shanghai"},
        {"start": "1:00", "end": "24:00", "time_zone": "UTC-3:30"},
    ],
}
ACCEPT = ["disk_space_unknown", "member_not_lost", "less_protection"]


def restore(finish):
    finish(actions.take_snapshot(ACTOR, "a"))
    return actions.restore_in_place(
        ACTOR, Snapshot.objects.first().pk, confirm="a", accept=["empties_cluster"]
    )


def change(kind, **fields):
    request = ChangeRequest(kind=kind, **fields)
    return lambda _: actions.change_members(ACTOR, "a", request, accept=ACCEPT)


OPERATIONS = [
    restore,
    change("restart"),
    lambda _: actions.replace_member(ACTOR, "a", "etcd2", accept=ACCEPT),
    change("defragment"),
    change("free_space"),
    lambda _: actions.take_snapshot(ACTOR, "a"),
]


@pytest.mark.extended(unless=[{"seed": 0}, {"seed": 1}])
@pytest.mark.parametrize("seed", range(8))
def test_an_export_survives_operations_and_recreates_its_cluster(seed, run, finish):
    rng = random.Random(seed)
    wanted = {n: rng.choice(each) for n, each in CHOICES.items() if rng.random() < 0.7}
    wanted |= {"name": "a", "auto_defragment": rng.random() < 0.8}
    assert run(requests.apply_file(ACTOR, file_of(wanted), ACCEPT)).state == "succeeded"
    settings = load_definitions(["a"])["a"].definition
    exported = export_cluster("a", "definition").text.encode()

    for operation in rng.sample(OPERATIONS, 3):
        run()
        assert finish(operation(finish)).state == "succeeded"
        later = export_cluster("a", "definition").text.encode()
        for content in (file_of(wanted), exported, later):
            assert requests.preview_apply(ACTOR, content).unchanged == 1
        assert yaml.safe_load(later)["clusters"][0].get("cluster_token") in (
            None,
            "mine",
        )

    finish(actions.delete_cluster(ACTOR, "a", confirm="a"))
    assert not Cluster.objects.exists()
    assert run(requests.apply_file(ACTOR, exported, ACCEPT)).state == "succeeded"
    assert load_definitions(["a"])["a"].definition == settings
