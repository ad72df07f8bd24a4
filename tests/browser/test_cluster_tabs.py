"""The cluster page in a browser: tabs, the Connect drawer and live updates."""

from playwright.sync_api import expect

from clusters.models import Cluster
from tests.browser.test_cluster import PHONE, WIDE
from tests.web.backups.test_recovery import PATH, lost
from tests.web.test_cluster_tabs import cluster

__all__ = ["cluster", "lost"]


# The visible words outside <code> and <pre> that span two lines.
BROKEN_WORDS = r"""() => {
  const broken = [];
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const text = walker.currentNode;
    if (text.parentElement.closest("code, pre, .unseen")) continue;
    for (const word of text.data.matchAll(/\w+/g)) {
      const range = new Range();
      range.setStart(text, word.index);
      range.setEnd(text, word.index + word[0].length);
      if (range.getClientRects().length > 1) broken.push(word[0]);
    }
  }
  return broken;
}"""


def test_a_phone_shows_four_tabs_and_more_without_a_script(tab_with, cluster):
    page = tab_with(viewport=PHONE, java_script_enabled=False).open("/clusters/demo/")
    tabs = page.locator("#cluster-tabs")
    shown = tabs.locator("a:visible, summary:visible")
    expect(shown).to_have_text(["Overview", "Members", "Keys", "Backups", "More"])
    page.set_viewport_size({"width": 360, "height": 800})
    assert tabs.bounding_box()["height"] < 1.5 * shown.first.bounding_box()["height"]
    tabs.get_by_text("More").click()
    tabs.get_by_role("link", name="Settings").click()
    expect(page.get_by_role("heading", name="Configuration")).to_be_visible()


def test_the_overview_fits_one_screen(tab_with, cluster):
    page = tab_with(viewport=WIDE).open("/clusters/demo/")
    assert page.evaluate("document.documentElement.scrollHeight") <= WIDE["height"]


def test_every_part_follows_a_change_and_keeps_its_state(tab, cluster):
    page = tab.open("/clusters/demo/settings/")
    page.select_option("#id_days", "7")
    page.get_by_role("button", name="Connect").click()
    cluster.members.filter(name="etcd3").delete()
    Cluster.objects.update(version="3.7.4", size=2, generation=5)

    endpoints = page.locator("#endpoints-machine")
    expect(endpoints).to_have_text("127.0.0.1:20000,127.0.0.1:20001")
    expect(page.locator("#connect")).to_be_visible()
    expect(page.locator("#cluster-heading")).to_contain_text("etcd 3.7.4")
    expect(page.locator("#tab-settings")).to_contain_text("3.7.4")
    expect(page.locator("#id_days")).to_have_value("7")
    page.keyboard.press("Escape")
    page.get_by_role("button", name="Pause automatic repair").click()
    expect(page.get_by_text("Automatic repair of demo is paused.")).to_be_visible()


def test_a_new_window_has_the_zone_of_the_browser(tab_with, cluster):
    path = "/clusters/demo/maintenance-window/"
    page = tab_with(timezone_id="Asia/Tokyo").open(path)
    page.fill("#id_start", "22")
    page.fill("#id_end", "4")
    page.get_by_role("button", name="Save").click()
    expect(page.locator("#maintenance-times")).to_contain_text("22:00–04:00 Asia/Tokyo")

    elsewhere = tab_with(timezone_id="Europe/Paris").open(path)
    expect(elsewhere.locator("#id_time_zone")).to_have_value("Asia/Tokyo")


def test_no_word_is_broken_on_a_phone(tab_with, lost):
    tab = tab_with(viewport=PHONE)
    for path in (PATH, "/clusters/a/", "/clusters/a/members/", "/clusters/a/settings/"):
        assert tab.open(path).evaluate(BROKEN_WORDS) == [], path
