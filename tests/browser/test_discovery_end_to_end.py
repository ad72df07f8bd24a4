"""End-to-end browser tests of discovery modes and Compose import."""

import re
import urllib.parse
import urllib.request
import uuid
from contextlib import suppress
from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import ETCD_MINOR_VERSION, Tab
from tests.browser.form_helpers import create, decline_tls, open_settings, open_tab
from tests.browser.test_end_to_end import (
    LONG_TIMEOUT_MS,
    PanelAddress,
    etcdctl,
    first_endpoint,
    log_in,
    wait_for_host_checks,
    wait_for_success,
)
from tests.scenarios.panels import (
    engine_client,
    ports,
    remove_containers,
    unique,
)
from tests.support import dependencies
from tests.support.ports import free_port
from tests.up.panels import until


@pytest.fixture
def tab(chromium, panel):
    tab = Tab(chromium, PanelAddress(panel), None)
    log_in(tab)
    wait_for_host_checks(tab)
    yield tab
    tab.close()


@pytest.fixture
def names():
    """Yield a generator of names with one prefix; remove their containers afterward."""
    prefix = unique("meet")
    yield lambda what: f"{prefix}-{what}"
    remove_containers(prefix)


@pytest.fixture
def network(names):
    client = engine_client()
    made = client.networks.create(names("net"))
    yield made.name
    for container in made.containers:
        made.disconnect(container, force=True)
    made.remove()
    client.close()


EXAMPLE = Path(__file__).parents[1] / "data/compose/static-official.yml"


def choose(page, title):
    page.locator("label.choice", has_text=title).click()


def put(port, key, value):
    """Write a v2 key directly to the store, as a user would with curl."""
    body = urllib.parse.urlencode({"value": value}).encode()
    request = urllib.request.Request(
        f"http://127.0.0.1:{port}/v2/keys/{key}", data=body, method="PUT"
    )
    with suppress(OSError), urllib.request.urlopen(request, timeout=60) as reply:
        return reply.status in {200, 201}
    return False


def make_store(tab, name, network):
    """Create a v2 store on an existing network through the form; return its port."""
    page = tab.open("/stores/new/?protocol=v2")
    page.fill("#id_name", name)
    page.select_option("#id_host", "docker")
    client, peer = free_port(), free_port()
    open_settings(page)
    page.fill("#id_client_port", str(client))
    page.fill("#id_peer_port", str(peer))
    page.fill("#id_network", network)
    expect(page.locator("#plan")).to_contain_text(network)
    create(page, name)
    wait_for_success(page, f"Create {name}")
    return client


def open_docker_form(tab, name):
    page = tab.open("/clusters/new/")
    page.get_by_role("checkbox", name="local").uncheck()
    page.get_by_role("checkbox", name="docker").check()
    page.get_by_label("Name", exact=True).fill(name)
    decline_tls(page)
    return page


def fill_ports(page, numbers):
    open_settings(page)
    for field, given in numbers.items():
        page.fill(f"#id_{field}", ", ".join(map(str, given)))


def assert_all_healthy(page, line):
    """Assert that the members on the page match those that etcdctl lists."""
    page.get_by_role("link", name="Open the cluster").click()
    expect(page.locator("#quorum")).to_contain_text(
        "3 of 3 serving", timeout=LONG_TIMEOUT_MS
    )
    open_tab(page, "Members")
    endpoint = first_endpoint(page)
    listed = etcdctl(line, endpoint)
    shown = page.locator("#members tbody tr[data-key]").all()
    assert {row.locator("td code").first.inner_text() for row in shown} == set(listed)


def fill_discovery_form(tab, name, network, url):
    """Fill in the form with an existing network and a user-supplied discovery URL."""
    page = open_docker_form(tab, name)
    open_settings(page)
    choose(page, "Own discovery store, v2")
    page.get_by_text("Use your own token or URL").click()
    page.fill("#id_discovery\\.url", url)
    fill_ports(page, ports())
    page.fill("#id_network", network)
    expect(page.locator("#plan")).to_contain_text(url)
    return page


def test_members_join_through_a_store_with_a_user_supplied_token(
    tab, names, network, tmp_path
):
    """Follow the tutorials: a store on a network, and /v2/keys/discovery/UUID."""
    store, cluster = names("store"), names("orders")
    port = make_store(tab, store, network)
    token = uuid.uuid4().hex
    until(lambda: put(port, f"discovery/{token}/_config/size", "3"))
    url = f"http://{store}:2379/v2/keys/discovery/{token}"
    page = fill_discovery_form(tab, cluster, network, url)
    expect(page.locator("#check")).to_contain_text("The hosts are ready")
    page.screenshot(path=tmp_path / "form.png", full_page=True)
    create(page, cluster)
    wait_for_success(page, f"Create {cluster}")
    page.screenshot(path=tmp_path / "created.png", full_page=True)
    assert_all_healthy(page, "3.6")
    open_tab(page, "Settings")
    expect(
        page.locator("section", has=page.locator("#discovery-title"))
    ).to_contain_text(url)
    page.screenshot(path=tmp_path / "cluster.png", full_page=True)
    page = tab.open(f"/stores/{store}/")
    expect(page.locator("#tokens tbody tr").first).to_contain_text("used")
    page.screenshot(path=tmp_path / "store.png", full_page=True)
    # A used token is rejected before anything starts.
    page = fill_discovery_form(tab, names("late"), network, url)
    expect(page.locator("#check")).to_contain_text("The hosts are not ready")
    delete_resource(tab, "clusters", cluster, "Delete the cluster and its data")
    delete_resource(tab, "stores", store, "Delete the store")


def delete_resource(tab, kind, name, button_label):
    page = tab.open(f"/{kind}/{name}/delete/")
    page.get_by_label(f"Type {name} to confirm").fill(name)
    page.get_by_role("button", name=button_label).click()
    wait_for_success(page, f"Delete {name}")


def get_token(page):
    """Request a token, retrying when told to; the panel waits only two seconds."""
    retry_notice = page.locator("#fresh").get_by_text("Try again in a moment")
    for _ in range(20):
        with page.expect_navigation(wait_until="domcontentloaded"):
            page.get_by_role("button", name="Get a token").click()
        if not retry_notice.count():
            break


@pytest.mark.parametrize("is_named", [False, True], ids=["one click", "named"])
def test_cluster_bootstraps_through_a_store_from_its_form(tab, names, is_named):
    cluster = names("clicked")
    page = tab.open("/clusters/new/")
    page.get_by_role("checkbox", name="docker").uncheck()
    page.get_by_role("checkbox", name="local").check()
    page.get_by_label("Name", exact=True).fill(cluster)
    decline_tls(page)
    fill_ports(page, ports())
    choose(page, "Own discovery store, v3")
    if is_named:
        page.get_by_role("button", name="Choose its name and ports…").click()
        page.wait_for_url("**/stores/new/*")
        page.fill("#id_name", store_name := names("named"))
        create(page, store_name)
    else:
        page.get_by_role("button", name="Create one now").click()
    ready = page.locator("#store-choice").get_by_text("is ready.")
    expect(ready).to_be_visible(timeout=LONG_TIMEOUT_MS)
    expect(page.get_by_label("Name", exact=True)).to_have_value(cluster)
    expect(page.locator("#check")).to_contain_text("The hosts are ready")
    create(page, cluster)
    wait_for_success(page, f"Create {cluster}")
    assert_all_healthy(page, ETCD_MINOR_VERSION)
    open_tab(page, "Settings")
    store = page.locator("section", has=page.locator("#discovery-title")).get_by_role(
        "link"
    )
    name = store.inner_text()
    store.click()
    expect(page.locator("#tokens tbody tr").first).to_contain_text("3 of 3")
    get_token(page)
    expect(page.locator("#fresh-token")).not_to_be_empty()
    page.get_by_role("button", name="Revoke").first.click()
    expect(page.locator("#tokens tbody tr").first).to_contain_text("revoked")
    delete_resource(tab, "clusters", cluster, "Delete the cluster and its data")
    delete_resource(tab, "stores", name, "Delete the store")


def test_members_find_each_other_through_managed_dns(tab, names):
    dependencies.coredns_image("old")
    cluster = names("zoned")
    page = open_docker_form(tab, cluster)
    open_settings(page)
    choose(page, "DNS SRV records")
    page.fill("#id_discovery\\.domain", "etcd.test")
    fill_ports(page, ports())
    expect(page.locator("#zone")).to_contain_text(f"{cluster}-dns")
    expect(page.locator("#check")).to_contain_text("The hosts are ready")
    create(page, cluster)
    wait_for_success(page, f"Create {cluster}")
    assert_all_healthy(page, ETCD_MINOR_VERSION)
    delete_resource(tab, "clusters", cluster, "Delete the cluster and its data")


def test_tutorial_compose_file_is_imported_exported_and_deleted(tab, names, tmp_path):
    """The example's well-known ports are replaced with ports unique to this test."""
    cluster = names("imported")
    published = [port for pair in zip(*ports().values(), strict=True) for port in pair]
    fresh = iter(published)
    text = re.sub(
        r'"\d{5}:(23\d\d)"', lambda m: f'"{next(fresh)}:{m[1]}"', EXAMPLE.read_text()
    )
    page = tab.open("/clusters/import/")
    page.fill("#id_compose", text)
    page.get_by_label("Name", exact=True).fill(cluster)
    open_settings(page)
    page.fill("#id_version", dependencies.etcd_dir(ETCD_MINOR_VERSION).name)
    page.select_option("#id_host", "docker")
    expect(page.locator("#plan")).to_contain_text(f"127.0.0.1:{published[0]}")
    page.screenshot(path=tmp_path / "import.png", full_page=True)
    create(page, cluster)
    wait_for_success(page, f"Create {cluster}")
    assert_all_healthy(page, ETCD_MINOR_VERSION)
    page.locator("#actions-menu summary").click()
    page.get_by_role("link", name="Export…").click()
    expect(page.locator("#text-1")).to_contain_text(
        "--initial-cluster-token=etcd-cluster"
    )
    delete_resource(tab, "clusters", cluster, "Delete the cluster and its data")
