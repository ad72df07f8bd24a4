"""Delete a cluster on a real Docker engine while other containers use it."""

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import ETCD_MINOR_VERSION, Tab
from tests.browser.test_end_to_end import PanelAddress, log_in, name  # noqa: F401 (a fixture)
from tests.scenarios.discovery_setup import version
from tests.scenarios.exports.test_compose_round_trip import etcdctl_until_success
from tests.scenarios.panels import PanelClient, engine_client, ports

pytestmark = pytest.mark.real


@pytest.fixture
def engine():
    client = engine_client()
    yield client
    client.close()


@pytest.fixture
def driven(panel, name):  # noqa: F811
    """Return the panel's client, after creating a cluster with one key."""
    client = PanelClient(panel)
    wanted = {"version": version(ETCD_MINOR_VERSION), **ports()}
    client.succeeded(client.create(name, "docker", **wanted))
    endpoint = client.get(f"/clusters/{name}/")["endpoints"][0]
    etcdctl_until_success(endpoint, "put", "written", "before")
    return client


@pytest.fixture
def add_container(engine, driven, name):  # noqa: F811
    image = engine.containers.get(f"{name}-etcd1").image.id

    def add(suffix, **options):
        return engine.containers.create(image, name=f"{name}-{suffix}", **options)

    return add


def mounting(volume):
    return {"volumes": {volume: {"bind": "/data", "mode": "ro"}}}


def test_the_page_names_what_uses_the_cluster_and_detaches_it(
    chromium,
    panel,
    engine,
    driven,
    add_container,
    name,  # noqa: F811
):
    app, job = (add_container(each, network=f"{name}-net") for each in ("app", "job"))
    app.start()
    backup = add_container("backup", **mounting(f"{name}-etcd3-data"))
    tab, path = Tab(chromium, PanelAddress(panel), None), f"/clusters/{name}/delete/"
    log_in(tab)

    page = tab.open(path)
    expect(page.get_by_text(f"is in use by {backup.name} (docker)")).to_be_visible()
    backup.remove()
    page = tab.open(path)
    expect(page.get_by_text(f"{app.name}, {job.name}.")).to_be_visible()
    page.get_by_label("to confirm").fill(name)
    page.get_by_role("button", name="Delete the cluster and its data").click()
    expect(page.locator("#refused")).to_contain_text("The cluster was not deleted.")
    page.get_by_label("I accept").check()
    page.get_by_label("to confirm").fill(name)
    page.get_by_role("button", name="Delete the cluster and its data").click()

    result = page.locator("#operation .notice")
    expect(result).to_contain_text(f"{name} was deleted.", timeout=120_000)
    expect(result).to_contain_text(f"its network: {app.name}, {job.name}.")
    page.get_by_role("link", name="Restore the final snapshot…").click()
    expect(page.get_by_text("1 key").first).to_be_visible()
    tab.close()
    app.reload()
    assert app.status == "running"
    assert not engine.volumes.list(filters={"name": name})
    assert not engine.networks.list(names=[f"{name}-net"])
    job.start()
    app.restart(timeout=1)


def test_a_stopped_cluster_is_deleted_with_its_data_in_a_snapshot(driven, name):  # noqa: F811
    stop = ("--confirm", name, "--accept", "breaks_quorum", "--wait")
    driven.manage("stop_cluster", name, *stop)
    driven.manage("protect_cluster", name)
    assert driven.ask("DELETE", f"/clusters/{name}/?confirm={name}")[0] == 409
    driven.manage("protect_cluster", name, "--off")

    printed = driven.manage(
        "delete_cluster", name, "--confirm", name, "--snapshot", "--wait"
    )

    final = printed.rpartition("Its final snapshot is ")[2].removesuffix(".")
    assert driven.get(f"/snapshots/{final}/")["keys"] == 1


def test_a_mount_during_the_delete_costs_no_data(engine, driven, add_container, name):  # noqa: F811
    add_container("job", network=f"{name}-net")
    events = engine.events(decode=True, filters={"event": "kill", "type": "container"})
    query = f"confirm={name}&snapshot=true&accept=containers_attached"
    _, answer = driven.ask("DELETE", f"/clusters/{name}/?{query}")
    next(e for e in events if e["Actor"]["Attributes"]["name"].startswith(name))
    late = add_container("late", **mounting(f"{name}-etcd2-data"))
    events.close()

    failed = driven.ended(answer["operation"])

    assert (failed["state"], failed["code"]) == ("failed", "volume_in_use")
    assert "This delete has erased no data." in failed["advice"]
    assert len(engine.volumes.list(filters={"name": name})) == 3
    late.remove()
    _, answer = driven.ask("POST", f"/operations/{failed['id']}/retry/")
    done = driven.succeeded(answer["operation"])
    assert done["final_snapshot"] == failed["final_snapshot"]
    assert driven.get(f"/snapshots/{done['final_snapshot']}/")["keys"] == 1
