"""Clone and restore a real cluster in the browser."""

import re

from playwright.sync_api import expect

from tests.browser.conftest import ETCD_MINOR_VERSION, Tab
from tests.browser.test_applications_end_to_end import assert_fits_and_is_accessible
from tests.browser.test_end_to_end import PanelAddress, log_in
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.discovery_setup import version
from tests.scenarios.panels import PanelClient, ports, unique
from tests.support.tls.tls_clients import etcdctl


def create_with_keys(chromium, panel):
    driven, name = PanelClient(panel), unique("shop")
    wanted = {"size": 1, "version": version(ETCD_MINOR_VERSION), **ports(1)}
    driven.succeeded(driven.create(name, "local", **wanted))
    for key in ("/a/<b>", *(f"/b/{number}" for number in range(6))):
        run(driven, name, "put", key, "v")
    tab = Tab(chromium, PanelAddress(panel), None)
    log_in(tab)
    return driven, name, tab


def run(driven, name, *arguments):
    done = etcdctl(ETCD_MINOR_VERSION, endpoints(driven, name), None, *arguments)
    assert not done.returncode, done.stderr
    return done.stdout


def test_the_restore_page_clones_a_cluster_without_snapshots(chromium, panel):
    driven, name, tab = create_with_keys(chromium, panel)
    page = tab.open(f"/clusters/{name}/restore/")
    expect(page.get_by_text("The members stop for a few seconds.")).to_be_visible()
    page.get_by_text("Copy it to a new cluster").click()
    expect(page.locator("#restore-new")).to_contain_text("gets 7 keys")
    expect(page.get_by_role("alert")).to_have_count(0)
    assert_fits_and_is_accessible(page)

    page.get_by_label("Name", exact=True).fill(name)
    page.get_by_role("button", name="Create the cluster").click()
    expect(page).to_have_url(re.compile("/clone/$"))
    expect(page.locator("#restore-new")).to_contain_text("already exists")
    assert_fits_and_is_accessible(page)
    page.get_by_label("Name", exact=True).fill(copy := unique("copy"))
    page.get_by_role("button", name="Create the cluster").click()

    expect(page.locator("#operation")).to_contain_text(f"the data of {name}")
    assert run(driven, copy, "get", "/b/5", "--print-value-only") == "v\n"
    tab.close()


def test_a_restore_shows_the_missing_keys_and_then_its_undo(chromium, panel):
    driven, name, tab = create_with_keys(chromium, panel)
    submit_and_wait(driven, "POST", f"/clusters/{name}/snapshots/")
    run(driven, name, "del", "/", "--prefix")
    run(driven, name, "put", "/b/0", "again")
    page = tab.open(f"/clusters/{name}/restore/?goal=keys&when=revision&revision=8")
    shown = ["/a/<b>", "/b/1", "/b/2", "/b/3", "/b/4", "/b/5"]
    expect(page.locator("#returning-keys li")).to_have_text(shown)
    assert page.locator("#preview").inner_text().lower().count("revision 8") == 1

    body = {"revision": 8, "in_place": True, "confirm": name}
    done = submit_and_wait(driven, "POST", f"/clusters/{name}/restore/", body)
    page = tab.open(f"/operations/{done['id']}/")
    expect(page.locator("#restore-result")).to_contain_text("7 keys, as of")
    assert_fits_and_is_accessible(page)
    page.get_by_role("link", name="Undo restore…").click()
    expect(page).to_have_url(re.compile("/undo-restore/$"))
    tab.close()
