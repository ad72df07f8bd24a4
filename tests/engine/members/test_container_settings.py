"""Rolling changes of the members' resource limits, labels and image."""

import pytest

from clusters import queries
from clusters.engine.health import full_check
from tests.engine.change_helpers import assert_healthy, get_rejection_codes
from tests.engine.members.test_options import get_recreated, get_spec_hashes

LIMITS = {"memory": "2048m", "cpus": "0.50"}
MIRROR = "mirror.test/etcd:v3.7.4"


def current_settings():
    page = queries.cluster_page("a")
    return page.image, page.memory, page.cpus, page.labels


def test_new_cluster_has_the_requested_settings(create, finish, world):
    done = finish(create(**LIMITS, labels={"team": "payments"}))
    assert done.state == "succeeded"
    assert current_settings() == ("", "2g", "0.5", {"team": "payments"})
    labels = world.labels()["instances"].values()
    assert [each["team"] for each in labels] == ["payments"] * 3


def test_members_are_recreated_in_turn_with_their_data(cluster, change, world):
    for value in (5000, None):
        change("configure", options={"snapshot_count": value})
    change("lead", "etcd1")
    before, hashes = len(world.calls()), get_spec_hashes(world)
    revision = world.write(queries.cluster_page("a").endpoints[0])
    change_request = {**LIMITS, "labels": {"team": "payments"}}
    assert change("configure", container=change_request).state == "succeeded"
    assert_healthy(3)
    assert current_settings() == ("", "2g", "0.5", {"team": "payments"})
    assert get_recreated(world, before) == ["a-etcd2", "a-etcd3", "a-etcd1"]
    assert world.write(queries.cluster_page("a").endpoints[0]) == revision + 1
    back = {"memory": None, "cpus": None, "labels": None}
    assert change("configure", container=back).state == "succeeded"
    assert get_spec_hashes(world) == hashes, "as before there were any"


def test_later_members_get_the_same_settings(cluster, change, world):
    change("configure", container={"labels": {"team": "payments"}})
    assert change("resize", size=5).state == "succeeded"
    assert {each["team"] for each in world.labels()["instances"].values()} == {
        "payments"
    }


def test_new_image_is_pulled_before_any_member_stops(cluster, change, world):
    world.offer_image(MIRROR)
    before = len(world.calls())
    done = change("configure", container={"image": MIRROR})
    assert done.state == "succeeded", done
    assert_healthy(3)
    assert current_settings()[0] == MIRROR
    verbs = [call["verb"] for call in world.calls()[before:]]
    assert verbs.index("pull_image") < verbs.index("stop_instance")


def test_failed_member_rolls_back_the_whole_change(cluster, change, world):
    change("lead", "etcd1")
    first = get_spec_hashes(world)["a-etcd1"]
    world.offer_image(MIRROR)
    world.die_on_start("a-etcd3", ["killed"])
    change_request = {"memory": "64m", "image": MIRROR}
    assert change("configure", container=change_request).state == "failed"
    assert_healthy(3)
    assert current_settings() == ("", "", "", {})
    assert get_spec_hashes(world)["a-etcd1"] == first, "nobody had come to it"


def test_limits_and_options_change_together(cluster, change, world):
    before = len(world.calls())
    options = {"snapshot_count": 5000}
    done = change("configure", options=options, container={"memory": "1g"})
    assert done.state == "succeeded"
    assert (current_settings()[1], queries.cluster_page("a").options) == ("1g", options)
    assert len(get_recreated(world, before)) == 3


@pytest.mark.parametrize(
    ("container", "code"),
    [
        ({}, "options_unchanged"),
        ({"memory": None, "labels": {"gone": None}}, "options_unchanged"),
        ({"memory": "80m"}, "memory_too_small"),
        ({"labels": {"io.etcdpanel.cluster": "b"}}, "label_reserved"),
        ({"image": "mirror.test/etcd:v3.6.17"}, "image_version_differs"),
        ({"image": "mirror.test/etcd:stable"}, "image_release_untold"),
    ],
)
def test_invalid_settings_are_rejected(cluster, world, container, code):
    world.fill("a-etcd2", 20 * 1024**2)
    full_check.observe_cluster(cluster)
    assert get_rejection_codes("configure", container=container) == [code]
