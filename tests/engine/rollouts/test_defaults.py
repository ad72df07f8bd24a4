"""The defaults of a new cluster hold only for one that `apply` creates."""

import jsonschema
import pytest
import yaml

from clusters.actions.rollouts import requests
from clusters.core.errors import SpecError
from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS, RETENTION
from clusters.core.rollouts.fields import build_schema
from clusters.models import Cluster, RolloutTurn
from clusters.queries.exports import export_cluster
from clusters.queries.rollouts.definitions import load_definitions
from tests.engine.conftest import ACTOR
from tests.engine.rollouts.conftest import file_of

OLD_DEFAULTS = (False, False, {})


def settings_of(name):
    found = load_definitions([name])[name].definition
    return found["tls"], found["auto_defragment"], found["options"]


def is_applied(content):
    plan = requests.apply_file(ACTOR, content)
    return (plan.clusters, plan.rollout) == ((), None)


def assert_export_recreates(run, name):
    exported = export_cluster(name, "definition").text
    jsonschema.validate(document := yaml.safe_load(exported), build_schema())
    assert is_applied(exported.encode())
    copy = file_of(document["clusters"][0] | {"name": "copy"})
    assert run(requests.apply_file(ACTOR, copy)).state == "succeeded"
    assert settings_of("copy") == settings_of(name)


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({}, (True, True, COMPACTION)),
        ({"tls": False}, (False, True, COMPACTION | NARROW_CORS)),
        (
            {"auto_defragment": False, "options": {RETENTION: 0}},
            (True, False, {RETENTION: "0"}),
        ),
    ],
)
def test_a_created_cluster_has_the_defaults_that_its_file_does_not_decline(
    run, given, expected
):
    content = file_of({"name": "a", "size": 1} | given)
    assert run(requests.apply_file(ACTOR, content)).state == "succeeded"
    assert settings_of("a") == expected
    assert is_applied(content)
    assert_export_recreates(run, "a")


def test_a_cluster_without_the_defaults_does_not_gain_them(run, create, finish):
    finish(create(size=1))
    assert settings_of("a") == OLD_DEFAULTS
    assert is_applied(file_of({"name": "a", "size": 1, "options": {}}))
    assert_export_recreates(run, "a")


def test_a_retention_that_is_stored_as_a_number_equals_its_export(create, finish):
    finish(create(size=1, options={RETENTION: 0}))
    assert is_applied(export_cluster("a", "definition").text.encode())


def test_a_new_cluster_without_snapshots_is_refused_before_it_is_created(host):
    with pytest.raises(SpecError, match="no scheduled snapshots"):
        requests.apply_file(ACTOR, file_of({"name": "a", "snapshots": {"hours": None}}))
    assert not RolloutTurn.objects.exists()


def test_a_create_that_an_earlier_release_planned_keeps_its_meaning(run):
    request = {"name": "a", "size": 1}
    plan = requests.apply_file(ACTOR, file_of(request))
    RolloutTurn.objects.update(changes=[{"kind": "create", "request": request}])
    assert run(plan).state == "succeeded"
    assert settings_of("a") == OLD_DEFAULTS


def test_thresholds_need_no_switch_on_a_new_cluster(run):
    content = file_of(
        {"name": "a", "size": 1, "defragment_thresholds": {"percent": 30}}
    )
    assert run(requests.apply_file(ACTOR, content)).state == "succeeded"
    assert Cluster.objects.get().auto_defragmentation.percent == 30
    assert is_applied(content)
