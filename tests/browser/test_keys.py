"""The Keys tab in Chromium, with the complete panel and a real cluster."""

from urllib.parse import urlencode

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

from clusters.etcd.compat import open_client
from tests import dependencies
from tests.browser.conftest import ETCD_MINOR_VERSION, Tab
from tests.browser.test_end_to_end import PanelAddress, log_in, wait_for_success
from tests.browser.test_pages import TOO_WIDE
from tests.continuous_writer import ContinuousWriter
from tests.scenarios.panels import PanelClient, ports, unique
from tests.up.panels import until

MARKUP = '<img id="planted" src=x onerror=alert(1)>'
TAB_ROWS = """() => new Set([...document.querySelectorAll("#cluster-tabs > *")]
  .filter((tab) => tab.checkVisibility()).map((tab) => tab.offsetTop)).size"""


class Shop:
    """A cluster of the panel, a client of it, and a logged-in browser tab."""

    def __init__(self, api, tab):
        self.api, self.tab, self.name = api, tab, unique("keys")
        chosen = ports(1)
        version = dependencies.etcd_dir(ETCD_MINOR_VERSION).name
        api.succeeded(api.create(self.name, "local", size=1, version=version, **chosen))
        self.endpoint = f"127.0.0.1:{chosen['client_ports'][0]}"
        self.etcd = open_client("127.0.0.1", chosen["client_ports"][0], 30, None)

    def open(self, path="", **query):
        return self.tab.open(f"/clusters/{self.name}/keys/{path}?{urlencode(query)}")

    def values(self, prefix):
        return {meta.key: value for value, meta in self.etcd.get_prefix(prefix)}


@pytest.fixture(scope="module")
def shop(chromium, panel):
    tab = Tab(chromium, PanelAddress(panel), None)
    shop = Shop(PanelClient(panel), tab)
    log_in(tab)
    yield shop
    shop.etcd.close()
    shop.api.succeeded(shop.api.delete(shop.name))
    tab.close()


def click(page, name, role="link"):
    page.get_by_role(role, name=name, exact=True).click()


def save(page, value):
    page.get_by_label("Value", exact=True).fill(value)
    click(page, "Save", "button")


def test_a_prefix_deleted_by_mistake_is_restored_while_a_client_writes(shop):
    writer = ContinuousWriter([shop.endpoint])
    with writer.going_on():
        page = shop.open()
        click(page, "New key")
        page.get_by_label("Key", exact=True).fill("/app/config/color")
        save(page, "red")
        expect(page.locator("#value-text")).to_have_text("red")
        click(page, "Edit")
        save(page, "\nblue\n")
        expect(page.locator("#history li")).to_have_count(2)
        shop.etcd.put(b"/app/config/\xff", b"\0binary")
        shop.etcd.put("/app/other", "before the snapshot")
        status, answer = shop.api.ask("POST", f"/clusters/{shop.name}/snapshots/", {})
        assert status == 202, answer
        shop.api.succeeded(answer["operation"])
        shop.etcd.put("/app/other", "after the snapshot")

        click(page, "config/")
        click(page, "Delete prefix…")
        click(page, "Delete 2 keys", "button")
        expect(page.get_by_text("2 keys are deleted.")).to_be_visible()
        assert shop.values("/app/config/") == {}
        written = len(writer.kept)
        until(lambda: len(writer.kept) > written)

        click(page, "Restore it from a snapshot")
        click(page, "Compare", "button")
        click(page, "Restore 2 missing keys", "button")
        wait_for_success(page, "Restore keys")
    assert shop.values("/app/") == {
        b"/app/config/color": b"\nblue\n",
        b"/app/config/\xff": b"\0binary",
        b"/app/other": b"after the snapshot",
    }
    assert writer.missing(shop.endpoint) == set()
    expect(shop.open(prefix="/app/config/").locator("tbody th")).to_have_count(2)


def test_the_editor_alters_no_byte(shop):
    large = ("é" * 7499 + "x\n").encode() * 100
    for value in (b"\n\n a\t\n", b"\r\na\r\n", b"a\rb\n", b"\0\xff", large):
        before = shop.etcd.put("exact", value).header.revision
        page = shop.open("edit/", key="exact")
        click(page, "Save", "button")
        expect(page.get_by_text("The key is saved.")).to_be_visible()
        stored, metadata = shop.etcd.get("exact")
        assert (stored == value, metadata.mod_revision > before) == (True, True)


def test_a_watch_shows_changes_as_text_and_resumes_after_a_pause(shop):
    page = shop.open("watch/", prefix="/live/")
    expect(page.locator("#watch-state")).to_have_text("live")
    shop.etcd.put("/elsewhere", "1")
    shop.etcd.put(f"/live/{MARKUP}", MARKUP)
    expect(page.locator("#watch-events code")).to_have_text([f"/live/{MARKUP}", MARKUP])
    expect(page.locator("#planted")).to_have_count(0)
    assert Axe().run(page, "#keys").response["violations"] == []

    click(page, "Pause", "button")
    shop.etcd.delete(f"/live/{MARKUP}")
    click(page, "Pause", "button")
    expect(page.locator("#watch-events .tag")).to_have_text(["delete", "put"])
    page.locator("#watch-events a").first.click()
    expect(page.locator("#earlier")).to_contain_text("deleted since")
    expect(page.locator("#value-text")).to_have_text(MARKUP)


@pytest.mark.sampled(one_of=["width"])
@pytest.mark.parametrize(("width", "scheme"), [(360, "dark"), (768, "light")])
def test_pages_with_keys_are_accessible_and_fit(shop, width, scheme):
    """tests/browser/test_accessibility.py opens these pages without a cluster."""
    prefix = f"/{'folder' * 20}/"
    key, lease = prefix + "key" * 40, shop.etcd.lease(3600)
    first = shop.etcd.put(key, '{"a": 1}', lease=lease).header.revision
    shop.etcd.put(key, f'{{"a": "{"word" * 90}"}}', lease=lease)

    def check(page):
        assert Axe().run(page, "main").response["violations"] == [], page.url
        assert page.evaluate("document.documentElement.scrollWidth") <= width, page.url
        # A text input scrolls its content by design.
        too_wide = [e for e in page.evaluate(TOO_WIDE) if not e.startswith("<input")]
        assert too_wide == [], page.url
        assert page.evaluate(TAB_ROWS) <= 1

    shop.tab.page.set_viewport_size({"width": width, "height": 800})
    shop.tab.page.emulate_media(color_scheme=scheme)
    for path in ("", "space/", "leases/", "delete-prefix/"):
        check(shop.open(path, prefix=prefix))
    check(shop.open("key/", key=key, compare=first))
    check(shop.open("delete/", key=key))
    page = shop.open("edit/", key=key)
    shop.etcd.put(key, "theirs")
    save(page, "\nmine")
    expect(page.locator("#other-change")).to_contain_text("+theirs")
    expect(page.locator("#id_value")).to_have_value("\nmine")
    check(page)


def test_keys_that_no_snapshot_has_return_from_a_point_in_time(shop):
    revision = shop.etcd.put("/recent/a", "1").header.revision
    shop.etcd.delete_prefix("/recent/")
    page = shop.tab.open(f"/clusters/{shop.name}/backups/")
    click(page, "Point in time…")
    page.get_by_label("Time (UTC").fill("2001-02-03 14:05")
    click(page, "Preview", "button")
    expect(page.locator("#notes-at")).to_contain_text("are known from")
    page.get_by_label("Time (UTC").fill("")
    page.get_by_label("Or a revision").fill(str(revision))
    click(page, "Preview", "button")
    expect(page.locator("#preview")).to_contain_text("Users and roles")
    assert Axe().run(page).violations_count == 0
    click(page, "Take this snapshot", "button")
    wait_for_success(page, f"Take a point-in-time snapshot of {shop.name}")
    click(page, "Compare keys…")
    page.get_by_label("Prefix", exact=True).fill("/recent/")
    click(page, "Compare", "button")
    expect(page.get_by_role("link", name="/recent/a", exact=True)).to_be_visible()
