"""End-to-end browser tests with real etcd: log in, create and delete a cluster."""

import os
import re
import socket
import subprocess

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import ETCD_MINOR_VERSION, Tab
from tests.browser.form_helpers import create, decline_tls, open_settings, open_tab
from tests.scenarios.panels import (
    PASSWORD,
    etcdctl,
    find_member_processes,
    ports,
    remove_containers,
    unique,
)
from tests.support import dependencies

LONG_TIMEOUT_MS = 300_000


class PanelAddress:
    """Base URL of the running panel, in the form that `Tab` expects."""

    def __init__(self, panel):
        self.url = f"http://127.0.0.1:{panel.port}"


@pytest.fixture
def name():
    chosen = unique("way")
    yield chosen
    remove_containers(chosen)


@pytest.fixture
def tab(chromium, panel):
    tab = Tab(chromium, PanelAddress(panel), None)
    yield tab
    tab.close()


def log_in(tab):
    page = tab.open("/")
    page.get_by_label("User name").fill("admin")
    page.get_by_label("Password").fill(PASSWORD)
    page.get_by_role("button", name="Log in").click()
    expect(page.get_by_role("heading", name="Clusters", exact=True)).to_be_visible()


def wait_for_host_checks(tab):
    """Wait until the panel has checked each of its hosts."""
    page = tab.open("/hosts/")
    for host in ("local", "docker"):
        card = page.locator(f"#hosts [data-key={host}]")
        expect(card).to_be_visible()
        expect(card.get_by_text("not checked yet")).to_have_count(0)


def fill_in(tab, name, host):
    page = tab.open("/clusters/new/")
    for other in {"local", "docker"} - {host}:
        page.get_by_role("checkbox", name=other).uncheck()
    page.get_by_role("checkbox", name=host).check()
    page.get_by_label("Name", exact=True).fill(name)
    decline_tls(page)
    open_settings(page)
    page.select_option("#id_version", dependencies.etcd_dir(ETCD_MINOR_VERSION).name)
    page.get_by_label("Cluster token").fill("etcd-cluster")
    for field, numbers in ports().items():
        page.fill(f"#id_{field}", ", ".join(map(str, numbers)))
    expect(page.locator("#plan")).to_contain_text(f"{numbers[-1]}")
    expect(page.locator("#check")).to_contain_text("The hosts are ready")
    return page


def shown_members(page):
    rows = page.locator("#members tbody tr[data-key]").all()
    return {row.locator("td code").first.inner_text(): row for row in rows}


def wait_for_success(page, title):
    """Wait until the displayed operation succeeds."""
    expect(page.get_by_role("heading", name=title)).to_be_visible()
    over = page.locator("#operation[data-state=succeeded]")
    expect(over).to_be_visible(timeout=LONG_TIMEOUT_MS)
    expect(page.locator("#log li").last).to_contain_text("succeeded")
    expect(page.locator(".step.is-running, .step.is-queued")).to_have_count(0)


def compare_members(page):
    """Assert that the page and etcdctl agree on the members."""
    expect(page.locator("#quorum")).to_contain_text(
        "3 of 3 serving", timeout=LONG_TIMEOUT_MS
    )
    open_tab(page, "Members")
    expect(
        page.locator("#members .badge", has_text=re.compile(r"^\s*serving"))
    ).to_have_count(3)
    expect(page.locator("#members .tag", has_text="leader")).to_have_count(1)
    members = shown_members(page)
    endpoint = first_endpoint(page)
    listed = etcdctl(ETCD_MINOR_VERSION, endpoint)
    assert set(members) == set(listed)
    for identity, row in members.items():
        expect(row.locator("th")).to_contain_text(listed[identity])


def first_endpoint(page):
    page.get_by_role("button", name="Connect").click()
    endpoints = page.locator("#endpoints-machine").text_content()
    page.get_by_role("button", name="Close").click()
    return endpoints.split(",")[0]


def put_and_get(page, host):
    """Paste the drawer's commands into a shell."""
    page.get_by_role("button", name="Connect").click()
    example = "machine-docker" if host == "docker" else "machine-etcdctl"
    expect(page.locator(f"#example-{example}")).to_be_visible()
    commands = page.locator(f"#example-{example}").inner_text()
    page.get_by_role("button", name="Close").click()
    path = f"{dependencies.etcd_dir(ETCD_MINOR_VERSION)}:{os.environ['PATH']}"
    environment = os.environ | {"DOCKER_HOST": dependencies.engine("old"), "PATH": path}
    output = subprocess.check_output(["/bin/sh", "-c", commands], env=environment)
    assert output.split() == [b"OK", b"hello", b"world"]


def delete(page, name):
    page.locator("#actions-menu summary").click()
    page.get_by_role("link", name="Delete…").click()
    page.get_by_label(f"Type {name} to confirm").fill(name)
    page.get_by_role("button", name="Delete the cluster and its data").click()


@pytest.mark.parametrize("host", ["local", "docker"])
def test_log_in_create_and_delete_a_cluster(tab, panel, name, host, tmp_path):
    log_in(tab)
    wait_for_host_checks(tab)
    page = fill_in(tab, name, host)
    page.screenshot(path=tmp_path / "form.png", full_page=True)
    create(page, name)
    wait_for_success(page, f"Create {name}")
    created = page.url.removeprefix(tab.web.url)
    page.screenshot(path=tmp_path / "created.png", full_page=True)
    page.get_by_role("link", name="Open the cluster").click()
    compare_members(page)
    put_and_get(page, host)
    page.screenshot(path=tmp_path / "cluster.png", full_page=True)
    delete(page, name)
    wait_for_success(page, f"Delete {name}")
    assert not find_member_processes(panel, name)
    page = tab.open(f"/clusters/{name}/")
    expect(page.get_by_text(f"There is no cluster named {name}.")).to_be_visible()
    page = tab.open(created)
    expect(page.locator("#log li").last).to_contain_text("succeeded")


def test_rejected_create_shows_the_reason_and_leaves_nothing(tab, panel, name):
    """A foreign process takes the port after the plan was shown."""
    log_in(tab)
    wait_for_host_checks(tab)
    page = fill_in(tab, name, "local")
    taken = int(page.locator("#id_client_ports").input_value().split(",")[1])
    with socket.create_server(("127.0.0.1", taken)):
        create(page, name)
        expect(page.locator("#operation[data-state=rejected]")).to_be_visible(
            timeout=LONG_TIMEOUT_MS
        )
    expect(page.locator("#operation")).to_contain_text(f"Port {taken}")
    expect(page.get_by_role("button", name="Try again")).to_be_visible()
    page = tab.open("/")
    expect(page.locator("#failures")).to_contain_text(f"Create {name}")
    assert not find_member_processes(panel, name)
