"""After a delete has been undone, a recovery gives all keys or warns, on real etcd."""

import re
from urllib.parse import urlencode

import pytest

from clusters.etcd.compat import open_client
from tests.scenarios.backups.test_continuous_backup import record, window
from tests.scenarios.browser import logged_in, open_page
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.conftest import driven_panel
from tests.scenarios.data_loss import lose_process
from tests.scenarios.panels import ports, unique
from tests.up.panels import until

pytestmark = pytest.mark.guarantee


@pytest.fixture(scope="module")
def driven(tmp_path_factory):
    """A panel that scrapes so rarely that Overview's counts are its own."""
    settings = {"ETCDPANEL_METRICS_INTERVAL": "300"}
    yield from driven_panel(tmp_path_factory.mktemp("undone"), settings)


@pytest.fixture(scope="module")
def page(driven):
    with logged_in(driven) as opened:
        yield opened


def counts(page, driven, name):
    """Return the keys and leases on a single load of Overview."""
    html = page.request.get(f"http://127.0.0.1:{driven.panel.port}/clusters/{name}/")
    tile = html.text().partition('id="key-count"')[2]
    return tuple(re.findall(r'(?:"figure">|<b>)([^<]*)<', tile)[:2])


def connect(driven, name):
    host, _, port = endpoints(driven, name)[0].rpartition(":")
    return open_client(host, int(port), 10.0)


def keys(driven, name):
    with connect(driven, name) as client:
        return {found.key: value for value, found in client.get_prefix("/")}


def snapshots(driven, name):
    return driven.get(f"/clusters/{name}/snapshots/")["results"]


def create_alone(driven):
    name = unique("undone")
    driven.succeeded(
        driven.create(name, "local", size=1, accept=["size_one"], **ports(1))
    )
    return name


def undo_a_delete(driven, page):
    """Edit a key after the last snapshot, delete 300 others, and restore those."""
    path = f"/clusters/{(name := create_alone(driven))}"
    with connect(driven, name) as client:
        for number in range(300):
            client.put(f"/app/{number}", "value")
        client.put("/other", "old")
        submit_and_wait(driven, "POST", f"{path}/snapshots/")
        revision = client.put("/other", "edited").header.revision
        before = keys(driven, name)
        wanted = {"prefix": "/app/", "count": 300, "revision": revision}
        status, answer = driven.ask("DELETE", f"{path}/keys/?{urlencode(wanted)}")
        assert status == 200, answer
        assert counts(page, driven, name)[0] == "1"
        client.lease(3600)
    body = {"revision": revision, "prefix": "/app/"}
    submit_and_wait(driven, "POST", f"{path}/restore/", body)
    assert counts(page, driven, name) == ("301", "1")
    until(lambda: snapshots(driven, name)[0]["reason"] == "scheduled")
    return name, before


def lose_data(driven, name):
    lose_process(driven.panel, name, "etcd1")
    driven.await_check(
        name, lambda page: (page["next_act"] or {}).get("offer") == "recover"
    )


def test_the_recommended_recovery_gives_all_keys_after_an_undone_delete(driven, page):
    name, before = undo_a_delete(driven, page)
    lose_data(driven, name)
    command = (name, "--confirm", name, "--accept", "from_snapshot", "--wait")
    assert "301 afterwards" in driven.manage("recover_cluster", *command)
    assert (len(before), keys(driven, name)) == (301, before)
    assert counts(page, driven, name) == ("301", "1")


def test_a_snapshot_and_the_count_follow_an_import_and_a_copy(driven, page):
    path = f"/clusters/{(name := create_alone(driven))}/keys"
    submit_and_wait(driven, "POST", f"{path}/import/", {"/a/1": "x", "/a/2": "y"})
    assert counts(page, driven, name)[0] == "2"
    submit_and_wait(
        driven, "POST", f"{path}/copy/", {"prefix": "/a/", "new_prefix": "/b/"}
    )
    assert counts(page, driven, name)[0] == "4"
    until(lambda: [row["keys"] for row in snapshots(driven, name)[:1]] == [4])


def test_without_a_later_backup_it_warns_and_offers_all_keys(driven, page, tmp_path):
    name, before = undo_a_delete(driven, page)
    path, later = f"/clusters/{name}", snapshots(driven, name)[0]["id"]
    until(lambda: driven.ask("DELETE", f"/snapshots/{later}/")[0] < 300)
    warning = "only 1 key, after a sharp drop from 301. The cluster later had 301."
    place = {"name": "nas", "address": str(tmp_path), "encryption": False}
    assert driven.ask("POST", "/places/", place)[0] == 201
    until(lambda: any(tmp_path.glob("*/*.db")))
    assert warning in driven.manage("drill_cluster", name, "--wait")

    lose_data(driven, name)
    open_page(page, driven, f"{path}/recover/")
    assert warning in page.inner_text("form[data-confirm]")
    page.click("text=Restore that snapshot")
    form = page.locator("form[data-confirm]")
    form.locator("[name=confirm]").fill(name)
    form.locator("[value=in_place]").click()
    page.wait_for_url("**/operations/*/")
    driven.succeeded(page.url.split("/")[-2])
    assert (len(before), keys(driven, name)) == (301, before)
    assert counts(page, driven, name)[0] == "301"


def test_the_last_delete_is_found_after_a_recovery_a_restore_and_its_undo(driven, page):
    path = f"/clusters/{(name := create_alone(driven))}"

    def await_recording():
        with connect(driven, name) as client:
            revision = client.put("/other", "value").header.revision
        until(lambda: window(driven, name)["ranges"][-1]["last_revision"] >= revision)

    def finds_the_delete():
        await_recording()
        open_page(page, driven, f"{path}/restore/?goal=keys&prefix=/app/")
        return page.locator("#no-delete, #search-incomplete").count() == 0

    record(driven, name)
    with connect(driven, name) as client:
        last_put = [client.put(f"/app/{n}", "value") for n in range(3)][-1]
        client.delete_prefix("/app/")
    await_recording()
    lose_data(driven, name)
    accepted = {"confirm": name, "accept": ["from_snapshot"]}
    submit_and_wait(driven, "POST", f"{path}/recover/", accepted)
    assert finds_the_delete()

    before = ("--at-revision", str(last_put.header.revision))
    confirmed = ("--confirm", name, "--wait")
    driven.manage("restore_cluster", name, *before, "--in-place", *confirmed)
    assert not finds_the_delete()
    assert "are discarded" in driven.manage("undo_restore", name, *confirmed)
    assert finds_the_delete()
    page.click("[name=way][value=keys]")
    page.wait_for_url("**/operations/*/")
    driven.succeeded(page.url.split("/")[-2])
    assert len(keys(driven, name)) == 4
