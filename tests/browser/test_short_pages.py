"""The main journeys on three real members stay short, and have no command-line text."""

import re
import shutil
import signal

import psutil
import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

from clusters.etcd.compat import open_client
from tests.browser.conftest import ETCD_MINOR_VERSION, Tab
from tests.browser.test_end_to_end import PanelAddress, log_in, wait_for_success
from tests.browser.test_pages import TOO_WIDE
from tests.scenarios.changes import submit_and_wait
from tests.scenarios.panels import PanelClient, ports, unique
from tests.support import dependencies

# The visible text outside the elements that a selector matches.
TEXT = """(ignored) => {
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const isShown = (element) => element.checkVisibility({ visibilityProperty: true })
    && !element.closest(`.unseen, .skip, ${ignored}`);
  let found = "";
  while (texts.nextNode()) {
    if (isShown(texts.currentNode.parentElement)) found += ` ${texts.currentNode.data}`;
  }
  return found;
}"""
# What guarantees 8 and 9 promise, the warnings to accept, and the typed name
NOT_COUNTED = ".promised, .notice:has([name=accept]), [for=id_confirm]"
TABS = ("", "members", "keys", "metrics", "backups", "security", "activity", "settings")


def assert_short(page, most, record):
    text = page.evaluate(TEXT, NOT_COUNTED)
    words = [word for word in text.split() if re.search(r"\w", word)]
    record(page.title(), len(words))
    assert len(words) <= most, " ".join(words)
    assert Axe().run(page).violations_count == 0
    page.set_viewport_size({"width": 390, "height": 844})
    assert page.evaluate(TOO_WIDE) == []
    page.set_viewport_size({"width": 1280, "height": 900})


def assert_no_command_line_text(tab, name):
    pages = [f"/clusters/{name}/{each}/".replace("//", "/") for each in TABS]
    for path in ("/", "/alerts/", *pages):
        text = tab.open(path).evaluate(TEXT, "code, pre, .evidence")
        assert not re.search(r"`|(?<![\w-])--[a-z]", text), (path, text)


@pytest.fixture
def shop(chromium, panel):
    api, name, chosen = PanelClient(panel), unique("shop"), ports(3)
    version = dependencies.etcd_dir(ETCD_MINOR_VERSION).name
    tab = Tab(chromium, PanelAddress(panel), None)
    log_in(tab)
    created = api.succeeded(
        api.create(name, "local", size=3, version=version, **chosen)
    )
    with open_client("127.0.0.1", chosen["client_ports"][0], 30, None) as etcd:
        yield tab, name, etcd, created
    api.succeeded(api.delete(name))
    tab.close()


def remove_members(name, *members):
    for process in psutil.process_iter(["cmdline"]):
        line = " ".join(process.info["cmdline"] or ())
        folder = re.search(rf"--data-dir[= ](\S*{name}\S*)", line)
        if folder and re.search(rf"--name[= ]({'|'.join(members)})\b", line):
            process.send_signal(signal.SIGSTOP)
            shutil.rmtree(folder[1])
            process.kill()


def test_a_copy_offers_a_clone_and_an_unused_prefix_is_refused(shop, panel):
    tab, name, etcd, _ = shop
    etcd.put("/app/1", "")
    page = tab.open(f"/clusters/{name}/restore/?goal=copy&when=newest")
    page.get_by_role("link", name="Clone…").click()
    expect(page.get_by_role("heading", level=1)).to_have_text(f"Clone {name}")
    submit_and_wait(PanelClient(panel), "POST", f"/clusters/{name}/snapshots/")
    page = tab.open(f"/clusters/{name}/restore/?goal=keys&prefix=app/")
    expect(page.get_by_role("button", name="Restore the keys")).to_be_disabled()


def test_the_journeys_are_short(shop, record_property):
    tab, name, etcd, created = shop
    page = tab.open(f"/operations/{created['id']}/")
    expect(page.locator("#new-endpoints")).to_contain_text("127.0.0.1")
    assert_short(page, 120, record_property)
    page.get_by_role("button", name="Connect").click()
    expect(page.locator("#connect")).to_be_visible()

    page.keyboard.press("Escape")
    page.keyboard.press("Control+k")
    page.keyboard.type(name[:6])
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile(f"/clusters/{name}/$"))

    for number in range(30):
        etcd.put(f"/app/{number}", "kept")
    revision = etcd.put("/other", "").header.revision
    etcd.delete_prefix("/app/")
    page = tab.open(f"/clusters/{name}/restore/")
    page.get_by_label("Get deleted keys back").check()
    expect(page.locator("#deletes strong")).to_have_text("30 keys")
    page.get_by_label("Prefix").fill("app/")
    expect(page.locator("#no-delete")).to_be_visible()
    page.get_by_label("Prefix").fill("/app/")
    expect(page.locator("#deletes strong")).to_have_text("30 keys")
    assert_short(page, 80, record_property)
    page.get_by_role("button", name="Restore the keys").click()
    wait_for_success(page, "Restore keys")
    assert_short(page, 120, record_property)
    assert len(list(etcd.get_prefix("/app/"))) == 30

    page = tab.open(f"/clusters/{name}/restore/")
    page.get_by_label("Take the cluster back in time").check()
    expect(page.locator("#no-preview")).to_be_visible()
    page.get_by_text("Another moment").click()
    page.get_by_label("A change").check()
    page.get_by_text("Another moment").click()
    page.get_by_label("Last revision to include").fill(str(revision))
    page.get_by_label(f"Type {name} to confirm").fill(name)
    assert_short(page, 80, record_property)
    page.get_by_role("button", name=f"Restore {name}").click()
    wait_for_success(page, "Restore")
    assert_short(page, 120, record_property)

    page = tab.open(f"/clusters/{name}/")
    expect(page.locator("#rates .sparkline > svg")).to_be_visible()
    assert_short(page, 160, record_property)
    assert_no_command_line_text(tab, name)

    page = tab.open(f"/clusters/{name}/")
    remove_members(name, "etcd2", "etcd3")
    expect(page.locator("#banner")).to_contain_text(
        "No quorum: etcd2, etcd3 are down, and reads and writes fail on etcd1."
    )
    assert_short(tab.open(f"/clusters/{name}/recover/"), 80, record_property)
    assert_no_command_line_text(tab, name)
