"""A home from an earlier release opens intact, with its members, even after a move."""

import pytest
import yaml

from tests.promises.home import RECORDED_PATH, etcdctl, instances
from tests.promises.opening import homes_with
from tests.scenarios.data_loss import lose_process, may_be_replaced
from tests.scenarios.panels import find_member_processes, is_healthy
from tests.up.panels import until

pytestmark = pytest.mark.real

HOMES = homes_with("clusters")


@pytest.fixture(scope="module")
def left(opened):
    """Return the REST responses recorded with the home."""
    return opened.recorded


def test_clusters_tokens_and_history_are_preserved(opened, left):
    today = opened.found

    assert today["clusters"] == left["clusters"]
    assert today["tokens"] == left["tokens"]
    # Scheduled snapshots and test restores leave the history after ten minutes.
    lasting = {
        pk: operation
        for pk, operation in left["operations"].items()
        if not {"snapshot_due", "prove_due"}
        & {line[-1] for line in operation["events"]}
    }
    assert lasting.items() <= today["operations"].items()


def test_same_members_restart_with_their_data(opened, left):
    assert opened.found["instances"] == left["instances"]
    assert opened.found["shop_member_ids"] == left["clusters"]["shop"]["members"]
    endpoints = ",".join(opened.get("/clusters/shop/")["endpoints"])
    for key, value in left["keys"].items():
        assert etcdctl(endpoints, "get", "--print-value-only", key) == f"{value}\n"


def test_nothing_is_created_at_the_old_path(opened):
    assert not RECORDED_PATH.exists()
    lines = [
        " ".join(member.cmdline()) for member in find_member_processes(opened.panel)
    ]
    assert lines
    assert not [line for line in lines if f"{RECORDED_PATH}/" in line]


def test_members_keep_their_options(opened, left):
    running = opened.found["command_lines"]
    shop = [line for line in running if "--heartbeat-interval=150" in line]
    assert len(shop) == len(left["clusters"]["shop"]["members"])


def test_no_new_default_makes_a_definition_differ(opened, left):
    """Earlier exports did not decline the defaults, and a file may omit any field."""
    stores = {store["name"] for store in opened.get("/discovery/stores/")["results"]}
    for name in left["clusters"].keys() - stores:
        if not opened.get(f"/clusters/{name}/")["is_managed"]:
            continue
        files = opened.get(f"/clusters/{name}/export/?format=definition")["files"]
        (exported,) = yaml.safe_load(*files.values())["clusters"]
        options = {k: v for k, v in exported["options"].items() if v is not None}
        for cluster in (exported, exported | {"options": options}, {"name": name}):
            _, plan = opened.ask(
                "POST", "/apply/?dry_run=true", {"clusters": [cluster]}
            )
            assert (plan["unchanged"], plan["clusters"]) == (1, []), plan


def test_cluster_with_paused_repair_is_left_alone(opened):
    """This holds even after the other clusters were repaired."""
    assert opened.await_check("watched")["verdict"]["state"] == "no_quorum"
    lines = [
        " ".join(member.cmdline()) for member in find_member_processes(opened.panel)
    ]
    assert lines
    assert not [line for line in lines if "watched" in line]


def test_member_that_loses_its_data_is_replaced(opened, left):
    """No other member may be touched."""
    before = instances(opened.panel)
    lost, *_ = opened.started("shop")
    name = lost["name"]
    lose_process(opened.panel, "shop", name)
    until(lambda: may_be_replaced(opened, "shop", name))
    status, answer = opened.ask("POST", f"/clusters/shop/members/{name}/replace/")
    assert status == 202, answer
    opened.succeeded(answer["operation"])
    opened.await_check("shop", is_healthy)
    today = instances(opened.panel)
    assert {one for one in today if today[one] != before.get(one)} == {f"shop-{name}"}
    (new,) = (row for row in opened.members("shop") if row["name"] == name)
    assert new["id"] != lost["id"]
    for key, value in left["keys"].items():
        assert (
            etcdctl(new["endpoint"], "get", "--print-value-only", key) == f"{value}\n"
        )


def test_recorded_cluster_grows_and_shrinks(opened, left):
    for size in (5, 3):
        status, answer = opened.ask("POST", "/clusters/shop/resize/", {"size": size})
        assert status == 202, answer
        opened.succeeded(answer["operation"])
        opened.await_check("shop", is_healthy)
    endpoint = opened.members("shop")[0]["endpoint"]
    for key, value in left["keys"].items():
        assert etcdctl(endpoint, "get", "--print-value-only", key) == f"{value}\n"
