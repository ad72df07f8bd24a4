"""Interactive forms for bootstrap modes, discovery stores and imports."""

import pytest
from playwright.sync_api import expect

from clusters.models import Cluster, Operation, StepRecord, Store
from tests.browser.form_helpers import create, open_settings
from tests.support import builders
from tests.web import discovery_builders
from tests.web.compose.test_import import compose

pytestmark = pytest.mark.usefixtures("web", "docker")


@pytest.fixture
def page(tab):
    page = tab.open("/clusters/new/")
    open_settings(page)
    return page


def choose(page, title):
    page.locator("label.choice", has_text=title).click()


def plan(page):
    return page.locator("#plan")


def fields(page):
    """Return the names of the visible discovery fields."""
    shown = page.locator("#discovery [name^='discovery.']:visible")
    return {field.get_attribute("name") for field in shown.all()}


def test_each_mode_shows_only_its_own_fields(page):
    assert fields(page) == set()
    choose(page, "Own discovery store, v2")
    expect(page.locator("#id_discovery\\.store")).to_be_visible()
    choose(page, "Public discovery service")
    expect(page.locator("#id_discovery\\.service")).to_be_visible()
    expect(page.locator("#id_discovery\\.store")).to_be_hidden()
    choose(page, "DNS SRV records")
    expect(page.locator("#id_discovery\\.domain")).to_be_visible()
    expect(page.locator("#id_discovery\\.service")).to_be_hidden()
    choose(page, "Static member list")
    expect(page.locator("#id_discovery\\.domain")).to_be_hidden()


def test_token_or_url_field_depends_on_the_mode(page):
    choose(page, "Own discovery store, v3")
    page.get_by_text("Use your own token or URL").click()
    expect(page.locator("#id_discovery\\.token")).to_be_visible()
    expect(page.locator("#id_discovery\\.url")).to_be_hidden()
    choose(page, "Public discovery service")
    expect(page.locator("#id_discovery\\.url")).to_be_visible()
    expect(page.locator("#id_discovery\\.token")).to_be_hidden()


def test_modes_can_be_chosen_with_the_keyboard_alone(page):
    page.locator("#mode-static").focus()
    page.keyboard.press("ArrowDown")
    expect(page.locator("#mode-discovery_v3")).to_be_checked()
    expect(page.locator("#notes-discovery\\.store")).to_contain_text(
        "There is no discovery store"
    )


def test_v2_store_plan_follows_the_token(page):
    discovery_builders.managed()
    choose(page, "Own discovery store, v2")
    expect(plan(page)).to_contain_text("Get a token from etcd-discovery")
    page.get_by_text("Use your own token or URL").click()
    page.fill("#id_discovery\\.token", "my-token")
    expect(plan(page)).to_contain_text("/v2/keys/_etcd/registry/my-token")


def test_v3_store_plan(page):
    discovery_builders.external()
    choose(page, "Own discovery store, v3")
    expect(plan(page)).to_contain_text("Get a token from prod")
    expect(page.locator("#id_version")).to_contain_text("Newest: 3.7.4")
    expect(page.locator("#version-rest")).to_contain_text(
        "3.5 does not support v3 discovery"
    )


def test_public_service_plan(page):
    choose(page, "Public discovery service")
    expect(plan(page)).to_contain_text("https://discovery.etcd.io")
    page.fill("#id_discovery\\.service", "http://discovery.example.com")
    expect(plan(page)).to_contain_text("http://discovery.example.com")


def test_zone_records_appear_once_a_domain_is_entered(page):
    choose(page, "DNS SRV records")
    expect(page.locator("#notes-discovery\\.domain")).to_contain_text(
        "Enter the domain"
    )
    page.fill("#id_discovery\\.domain", "etcd.example.com")
    zone = page.locator("#zone")
    expect(zone).to_contain_text("Records of the panel's name server cluster-1-dns")
    choose(page, "The panel lists the records")
    expect(zone).to_contain_text("Add these records to the zone")
    expect(zone).to_contain_text("_etcd-server-ssl._tcp.etcd.example.com.")
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    zone.get_by_role("button", name="Copy").click()
    expect(page.locator("#announcement")).to_have_text("Copied")
    copied = page.evaluate("navigator.clipboard.readText()")
    assert copied.splitlines()[0].startswith("_etcd-server-ssl._tcp.etcd.example.com.")


def test_version_disables_unsupported_modes(page):
    page.select_option("#id_version", "3.5.36")
    v3 = page.locator("#mode-discovery_v3")
    expect(v3).to_be_disabled()
    expect(page.locator("label.choice", has=v3)).to_contain_text(
        "does not support v3 discovery"
    )
    page.select_option("#id_version", "")
    expect(v3).to_be_enabled()


def test_input_is_kept_when_switching_modes(page):
    choose(page, "DNS SRV records")
    page.fill("#id_discovery\\.domain", "etcd.example.com")
    choose(page, "Static member list")
    expect(plan(page)).to_contain_text("3 members of etcd")
    choose(page, "DNS SRV records")
    expect(page.locator("#id_discovery\\.domain")).to_have_value("etcd.example.com")


def test_one_click_creates_a_store_and_keeps_the_form(page):
    page.fill("#id_name", "orders")
    choose(page, "Own discovery store, v2")
    page.get_by_role("button", name="Create one now").click()
    choice = page.locator("#store-choice")
    expect(choice).to_contain_text("The store etcd-discovery is being created.")
    expect(page.locator("#id_name")).to_have_value("orders")
    expect(page.locator("#mode-discovery_v2")).to_be_checked()
    operation = Operation.objects.get()
    for seq in range(2):
        StepRecord.objects.create(
            operation=operation,
            seq=seq,
            kind="start_member",
            target=str(seq),
            cause={},
            state="succeeded" if seq == 0 else "running",
        )
    expect(choice.locator("progress")).to_have_attribute("max", "2")
    page.fill("#id_name", "orders-2")
    builders.end(operation)
    expect(choice).to_contain_text("The store etcd-discovery is ready.")
    expect(page.locator("#id_name")).to_have_value("orders-2")
    expect(page.locator("#check")).to_contain_text("Checking the hosts")
    create(page, "orders-2")
    page.wait_for_url("**/operations/**", wait_until="domcontentloaded")
    assert Cluster.objects.get(name="orders-2").ticket["store"] == "etcd-discovery"


def test_enter_never_creates_a_store(page):
    choose(page, "Own discovery store, v2")
    expect(page.get_by_role("button", name="Create one now")).to_be_visible()
    page.locator("#id_name").focus()
    page.keyboard.press("Enter")
    expect(page.locator("#id_discovery\\.store")).to_be_focused()
    assert not Store.objects.exists()


def test_modes_work_without_javascript(tab_with):
    page = tab_with(java_script_enabled=False).open("/clusters/new/")
    open_settings(page)
    choose(page, "DNS SRV records")
    page.fill("#id_discovery\\.domain", "etcd.example.com")
    page.get_by_role("button", name="Show the plan").click()
    expect(page.locator("#zone-lines")).to_contain_text("_etcd-server-ssl._tcp")
    expect(plan(page)).to_contain_text("3 members of etcd")


def test_store_form_updates_while_typing(tab):
    page = tab.open("/stores/new/")
    page.fill("#id_name", "meet")
    expect(plan(page)).to_contain_text("meet-net")
    choose(page, "v2 discovery")
    expect(plan(page)).to_contain_text("1 member of etcd 3.5.36")
    choose(page, "An existing etcd")
    expect(page.locator("#id_member_url")).to_be_visible()
    expect(page.locator("#id_client_port")).to_be_hidden()
    page.fill("#id_member_url", "http://10.1.2.3:2379")
    expect(plan(page)).to_contain_text("checks that it responds")
    page.get_by_role("button", name="Add meet", exact=True).click()
    page.wait_for_url("**/stores/meet/", wait_until="domcontentloaded")
    assert Store.objects.get().member_url == "http://10.1.2.3:2379"


def test_store_page_shows_registrations_live(tab):
    store = discovery_builders.managed()
    token = discovery_builders.token(store, "in_use", "etcd1")
    page = tab.open("/stores/etcd-discovery/")
    tokens = page.locator("#tokens")
    expect(tokens).to_contain_text("1 of 3")
    token.registrations = [
        *token.registrations,
        {"member_id": "2", "name": "etcd3", "peer_urls": ["http://etcd3:2380"]},
    ]
    token.save()
    expect(tokens).to_contain_text("2 of 3")
    expect(tokens).to_contain_text("http://etcd3:2380")


def test_pasted_compose_file_is_parsed(tab):
    page = tab.open("/clusters/import/")
    page.fill("#id_compose", compose())
    page.fill("#id_name", "orders")
    expect(plan(page)).to_contain_text("3 members of etcd 3.6.17")
    expect(page.locator("#reading")).to_contain_text("It becomes the member etcd1.")
    create(page, "orders")
    page.wait_for_url("**/operations/**", wait_until="domcontentloaded")
    assert Cluster.objects.get().name == "orders"


def test_uploaded_compose_file_is_parsed(tab, tmp_path):
    file = tmp_path / "compose.yml"
    file.write_text(compose())
    page = tab.open("/clusters/import/")
    page.set_input_files("#id_file", file)
    expect(plan(page)).to_contain_text("3 members of etcd 3.6.17")
    page.fill("#id_compose", "")
    create(page, "imported-1")
    page.wait_for_url("**/operations/**", wait_until="domcontentloaded")
    assert Cluster.objects.get().version == "3.6.17"


def test_export_can_be_viewed_and_downloaded(tab):
    builders.cluster_row("demo")
    page = tab.open("/clusters/demo/")
    page.locator("#actions-menu summary").click()
    page.get_by_role("link", name="Export…").click()
    expect(page.locator("#text-1")).to_contain_text("services:")
    with page.expect_download() as waiting:
        page.get_by_role("link", name="Download").click()
    assert waiting.value.suggested_filename == "compose.yml"


@pytest.mark.parametrize(
    "path",
    [
        "/clusters/new/?bootstrap=discovery_v2",
        "/clusters/new/?bootstrap=dns_srv&discovery.domain=etcd.example.com",
        "/stores/",
        "/stores/new/",
        "/stores/etcd-discovery/",
        "/stores/etcd-discovery/delete/",
        "/tokens/",
        "/clusters/import/",
        "/clusters/demo/",
        "/clusters/demo/export/compose/",
    ],
)
def test_no_page_is_wider_than_a_phone(tab_with, path):
    store = discovery_builders.managed()
    discovery_builders.token(store, "in_use", "etcd1", "etcd2")
    builders.cluster_row("demo", first_port=22_000)
    page = tab_with(viewport={"width": 390, "height": 844}).open(path)
    widths = page.evaluate("[document.documentElement.scrollWidth, innerWidth]")
    assert widths[0] <= widths[1]
