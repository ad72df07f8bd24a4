"""The create form's TLS switch and CA fields, with the live plan."""

from playwright.sync_api import expect

from clusters.models import CertificateAuthority
from tests.pki.authorities import intermediate


def test_tls_is_on_until_the_user_declines_it(tab, docker):
    page, ca = tab.open("/clusters/new/"), intermediate()
    switch, note = page.get_by_label("Mutual TLS"), page.locator("#plan-tls")
    expect(switch).to_be_checked()
    expect(note).to_contain_text("Mutual TLS")
    switch.uncheck()
    expect(note).to_contain_text("No TLS")
    expect(page.locator("#plan-reachability")).to_contain_text("or web page")

    switch.check()
    page.get_by_text("Extra server names, or your own CA").click()
    page.get_by_label("CA certificate").fill(ca.pem)
    page.get_by_label("CA private key").fill(ca.key)
    expect(page.locator("#notes-ca_certificate")).to_contain_text("is missing")
    page.get_by_label("CA certificate").fill(ca.chain)
    expect(note).to_contain_text("Your CA signs")
    page.locator("#create button").click()
    page.wait_for_url("**/operations/**")
    assert CertificateAuthority.objects.get().is_supplied
