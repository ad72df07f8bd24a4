"""The question "Who connects?" in the forms to create, import and restore a cluster."""

import pytest
from playwright.sync_api import expect

from clusters.models import Cluster, Host
from tests.support import builders
from tests.support.backups.stored_snapshots import store_snapshot
from tests.web.compose.test_import import compose


@pytest.fixture(autouse=True)
def _hosts(web, docker):
    Host.objects.update(advertise_address="10.0.0.9")
    builders.host_row("local", "process")
    for number in (1, 2):
        Host.objects.filter(pk=builders.host_row(f"m{number}", "systemd").pk).update(
            address=f"ssh://root@127.0.0.{number + 1}",
            advertise_address=f"10.0.0.{number}",
        )


def answer(page, value):
    return page.locator(f"[type=radio][name=who_connects][value={value}]")


def created(page):
    page.wait_for_url("**/operations/**", wait_until="domcontentloaded")
    spec = Cluster.objects.get().to_spec()
    return spec.bind_address, spec.has_certificates


def test_the_address_follows_the_answer_and_the_hosts(tab):
    page = tab.open("/clusters/new/")
    address, tls = page.get_by_label("Bind address"), page.get_by_label("Mutual TLS")
    expect(address).to_be_hidden()
    answer(page, "remote").check()
    expect(address).to_have_value("10.0.0.9")
    expect(tls).to_be_checked()
    address.fill("0.0.0.0")
    answer(page, "container").check()
    expect(address).to_be_hidden()
    expect(tls).to_be_checked()

    page.get_by_role("button", name="Select all 2 systemd hosts").click()
    expect(answer(page, "remote")).to_be_checked()
    expect(answer(page, "container")).to_be_disabled()
    page.check("[name=hosts][value=local]")
    expect(answer(page, "container")).to_be_checked()
    expect(page.locator("#who-connects")).to_contain_text("on the host's network")

    answer(page, "remote").check()
    expect(page.locator("#notes-bind_address")).to_contain_text("local is not known")
    page.check("[name=hosts][value=m2]")
    expect(address).to_have_value("10.0.0.2")
    expect(page.locator("#plan-reachability")).to_contain_text("reaches 10.0.0.2")
    page.locator("#create button").click()
    assert created(page) == ("10.0.0.2", True)
    expect(tab.open("/clusters/cluster-1/").locator("#who-summary")).to_contain_text(
        "open to other machines"
    )


def test_the_answer_works_without_scripts(tab_with):
    page = tab_with(java_script_enabled=False).open("/clusters/new/")
    answer(page, "remote").check()
    expect(page.get_by_label("Bind address")).to_be_visible()
    page.locator("#create button").click()
    assert created(page) == ("10.0.0.9", True)


def test_an_import_follows_its_file_until_the_answer_is_chosen(tab):
    page = tab.open("/clusters/import/")
    page.fill("#id_compose", compose().replace('- "21', '- "10.0.1.1:21'))
    expect(answer(page, "remote")).to_be_checked()
    expect(page.get_by_label("Bind address")).to_have_value("10.0.1.1")
    answer(page, "machine").check()
    expect(page.locator("#plan-reachability")).to_contain_text("or web page on")
    page.locator("#create button").click()
    assert created(page) == ("127.0.0.1", False)


def test_a_restore_shows_the_address_the_warning_and_who_can_connect(
    tab, tmp_path, settings
):
    settings.PANEL_HOME = tmp_path
    row = store_snapshot(tmp_path, create={"size": 1, "hosts": ["docker"]})
    page = tab.open(f"/snapshots/{row.pk}/restore/")
    answer(page, "remote").check()
    expect(page.get_by_label("Bind address")).to_have_value("10.0.0.9")
    expect(page.locator("#restore-access")).to_contain_text("with a certificate")
    page.get_by_label("Use TLS with new CAs").uncheck()
    expect(page.locator("#notes-bind_address")).to_contain_text("Anyone who can reach")
    page.get_by_label("I accept").check()
    page.get_by_role("button", name="Create the cluster").click()
    assert created(page) == ("10.0.0.9", False)
