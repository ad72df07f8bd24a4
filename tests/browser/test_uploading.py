"""Somebody uploads a snapshot, and sees how far it is."""

import gzip
import os
import re

import pytest
from playwright.sync_api import expect

from clusters.models import Snapshot
from tests.samples import database, sample, sealed, tar_of

pytestmark = pytest.mark.usefixtures("docker")
PATH = "/snapshots/upload/"


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "shop.db"
    path.write_bytes(sample())
    return path


def send(page, file):
    page.get_by_label("File").set_input_files(file)
    page.get_by_role("button", name="Upload").click()


def test_it_leads_from_the_list_to_what_can_be_done_with_it(tab, file):
    page = tab.open("/snapshots/")
    page.get_by_role("link", name="Upload").click()
    send(page, file)
    expect(page).to_have_url(re.compile(r"/snapshots/[0-9a-f-]{36}/restore/$"))
    expect(page.get_by_label("Name")).to_have_value("shop")


def test_without_scripts_it_works_too(tab_with, file):
    page = tab_with(java_script_enabled=False).open(PATH)
    send(page, file)
    expect(page).to_have_url(re.compile(r"/restore/$"))


def test_progress_is_shown_while_it_comes(tab, file):
    page = tab.open(PATH)
    # As slow as a line at home: 2 MB take some seconds.
    line = tab.context.new_cdp_session(page)
    line.send("Network.enable")
    speed = {"downloadThroughput": -1, "uploadThroughput": 400_000, "latency": 0}
    line.send("Network.emulateNetworkConditions", {"offline": False, **speed})
    file.write_bytes(sealed(sample() + bytes(2_000_000)))
    send(page, file)
    expect(page.locator("#uploading")).to_contain_text(re.compile(r"[1-9]\d? %"))
    expect(page.locator("#uploading")).to_be_hidden()
    assert Snapshot.objects.count() <= 1


def test_a_large_file_of_another_kind_is_refused_at_once(tab, tmp_path):
    """Only its beginning is sent."""
    other = tmp_path / "disk.img"
    with other.open("wb") as file:
        file.truncate(4 << 30)
    page = tab.open(PATH)
    send(page, other)
    expect(page.locator("#notes-file")).to_contain_text("This is not an etcd snapshot.")
    expect(page.get_by_role("button", name="Upload")).to_be_enabled()


def test_an_archived_data_directory_is_sent_whole_and_needs_consent(tab, file):
    files = {"member/wal/0.wal": os.urandom(200_000), "member/snap/db": database()}
    file.write_bytes(gzip.compress(tar_of(files)))
    page = tab.open(PATH)
    send(page, file)
    expect(page.locator("#notes-file")).to_contain_text("WAL will be missing")
    page.get_by_label("Also accept").check()
    page.get_by_role("button", name="Upload").click()
    expect(page).to_have_url(re.compile(r"/restore/$"))
