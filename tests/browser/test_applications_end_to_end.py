"""Add an application in the browser, and run its example against real etcd."""

import os
import subprocess
import zipfile

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

from tests.browser.conftest import ETCD_MINOR_VERSION, Tab
from tests.browser.test_accessibility import DARK, LIGHT
from tests.browser.test_authentication import OVERFLOW
from tests.browser.test_end_to_end import PanelAddress, log_in
from tests.scenarios.discovery_setup import version
from tests.scenarios.panels import PanelClient, ports, unique
from tests.support import dependencies


def run(script, folder):
    path = f"{dependencies.etcd_dir(ETCD_MINOR_VERSION)}{os.pathsep}{os.defpath}"
    done = subprocess.run(
        ["bash", "-c", script],
        cwd=folder,
        env={"PATH": path},
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    return done.stdout + done.stderr


def assert_fits_and_is_accessible(page):
    assert page.evaluate(OVERFLOW) <= 0
    found = Axe().run(page).response["violations"]
    assert [v["id"] for v in found if v["impact"] in {"serious", "critical"}] == []


def create(driven, name, *, tls):
    """Create a cluster, and return the ID of the operation."""
    wanted = {"size": 1, "tls": tls, "version": version(ETCD_MINOR_VERSION), **ports(1)}
    return driven.succeeded(driven.create(name, "local", **wanted))["id"]


def assert_secrets_are_shown_once(page):
    page.reload()  # submits the form again
    expect(page.get_by_text("already submitted")).to_be_visible()
    secrets = "#application-files, #application-password, .paste-block"
    expect(page.locator(secrets)).to_have_count(0)


def test_the_result_of_a_create_is_one_click_from_the_block(chromium, panel, tmp_path):
    driven, name = PanelClient(panel), unique("apps")
    tab = Tab(chromium, PanelAddress(panel), None, **LIGHT)
    log_in(tab)
    page = tab.open(f"/operations/{create(driven, name, tls=True)}/")
    assert_fits_and_is_accessible(page)

    page.get_by_role("button", name="Get credentials").click()

    pasted, unpacked = tmp_path / "pasted", tmp_path / "unpacked"
    pasted.mkdir()
    assert run(page.locator("#first-write-machine").inner_text(), pasted) == "OK\n"
    assert_fits_and_is_accessible(page)
    with page.expect_download() as download:
        page.get_by_role("link", name=".zip").click()
    zipfile.ZipFile(download.value.path()).extractall(unpacked)
    script = page.locator("#example-machine-etcdctl").inner_text()
    for folder in (pasted, unpacked):
        assert run(script, folder).endswith("/app/hello\nworld\n")
    assert "permission denied" in run(script.replace("/app/", "/app2/"), pasted)
    assert_secrets_are_shown_once(page)
    tab.close()
    driven.succeeded(driven.delete(name))


def test_without_tls_the_prefix_is_enforced_after_enabling(chromium, panel, tmp_path):
    driven, name = PanelClient(panel), unique("apps")
    create(driven, name, tls=False)
    tab = Tab(chromium, PanelAddress(panel), None, **DARK)
    log_in(tab)
    page = tab.open(f"/clusters/{name}/auth/add-application/")
    assert_fits_and_is_accessible(page)

    page.get_by_label("Name", exact=True).fill("orders")
    page.get_by_label("I accept").check()
    page.get_by_role("button", name="Add the application").click()

    assert run(page.locator("#first-write-machine").inner_text(), tmp_path) == "OK\n"
    login = 'export ETCD_PASSWORD="$(cat password)"'
    script = f"{login}\n{page.locator('#example-machine-etcdctl').inner_text()}"
    assert "/orders/hello\nworld\n" in run(script, tmp_path)
    assert_fits_and_is_accessible(page)

    with tab.context.expect_page() as opened:
        page.get_by_role("link", name="Enable authentication…").click()
    enabling = opened.value
    expect(enabling.locator("#step-user")).to_be_hidden()
    for field in ("Password for root", "Repeat the password"):
        enabling.get_by_label(field).fill("secret")
    enabling.get_by_label("I accept").check()
    enabling.get_by_role("button", name="Enable authentication").click()
    expect(enabling.get_by_role("heading", name="Application orders")).to_be_visible()

    assert run(script, tmp_path).endswith("/orders/hello\nworld\n")
    assert "permission denied" in run(script.replace("/orders/", "/orders2/"), tmp_path)
    assert_secrets_are_shown_once(page)
    tab.close()
    driven.succeeded(driven.delete(name))
