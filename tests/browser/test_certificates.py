"""Issue and revoke a client certificate in Chromium."""

import zipfile

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

from clusters.core.tls_state import INITIAL_TLS
from clusters.models.authorities import create_authority
from tests import builders


def test_a_downloaded_certificate_is_listed_and_can_be_revoked(tab):
    create_authority(builders.cluster_row(tls=INITIAL_TLS.as_json()), 1)
    page = tab.open("/clusters/a/security/")

    page.get_by_label("Name of the client").fill("billing")
    with page.expect_download() as started:
        page.get_by_role("button", name="Issue and download").click()

    assert started.value.suggested_filename == "a-billing.zip"
    with zipfile.ZipFile(started.value.path()) as archive:
        assert b"PRIVATE KEY" in archive.read("client.key")
    expect(page.locator("#client-rows")).to_contain_text("billing")

    page.get_by_role("link", name="Revoke… billing").click()
    page.get_by_role("button", name="Revoke certificate").click()

    expect(page.locator("#client-rows")).to_contain_text("revoked")
    expect(page.locator("#revocation-pending")).to_contain_text("etcd1, etcd2, etcd3")
    page.get_by_role("button", name="Connect").click()
    page.locator("#snippet-go summary").click()
    expect(page.locator("#code-go")).to_be_visible()
    assert Axe().run(page).response["violations"] == []
