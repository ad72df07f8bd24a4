"""The migrations, branches, analysis and other flag of a recorded home still work."""

import pytest

from tests.promises.home import change, etcdctl, read_keys
from tests.promises.opening import homes_with
from tests.promises.test_home_backups import download
from tests.scenarios.panels import find_member_processes, is_healthy

pytestmark = pytest.mark.real

HOMES = homes_with("migrations")


def test_the_finished_migration_copies_its_late_write(opened):
    stored, path = (
        opened.recorded["migrations"]["finished"],
        "/clusters/moved/migration/",
    )
    (endpoint,) = opened.await_check("moved", is_healthy)["endpoints"]
    today = opened.get(path)
    today["rehearsal"] = {
        name: today["rehearsal"][name] for name in stored["rehearsal"]
    }
    # The rate is measured, not stored, and nothing has written to the source yet.
    expected = stored | dict.fromkeys(stored.keys() & {"source_writes_per_second"}, 0.0)
    assert {name: today[name] for name in expected} == expected

    preview = opened.get(f"{path}late-writes/")
    change(opened, "POST", f"{path}late-writes/", {"revision": preview["revision"]})

    keys = etcdctl(endpoint, "get", "--prefix", "--keys-only", "/").split()
    assert keys == ["/former/key", "/former/late", "/moved/key"]
    assert opened.get(path)["late_writes"] == []


def test_the_rehearsed_migration_keeps_its_pair_and_prediction(opened):
    stored = opened.recorded["migrations"]["rehearsed"]

    today = opened.get("/clusters/planned/migration/")

    for field in ("source", "target", "stage", "operation", "certificate_advice"):
        assert today[field] == stored[field]
    assert stored["rehearsal"].items() <= today["rehearsal"].items()


def test_the_newest_data_is_that_of_the_live_branch(opened):
    branches, path = opened.recorded["branches"], "/clusters/stock/snapshots/"
    (endpoint,) = opened.await_check("stock", is_healthy)["endpoints"]
    assert read_keys(endpoint) == branches["live"]

    opened.succeeded(change(opened, "POST", path, {"at": "latest"})["operation"])

    newest = download(opened, opened.get(path)["results"][0]["id"])
    assert (b"/stock/2" in newest, b"/stock/3" in newest) == (False, True)
    assert b"/stock/2" in download(opened, branches["abandoned"])


def test_the_analysis_keeps_its_result(opened):
    stored = opened.recorded["analysis"]

    today = opened.get(f"/clusters/stock/analyses/{stored['id']}/")

    for field in ("state", "history", "write_period", "size", "keys"):
        assert today[field] == stored[field]


def test_the_member_keeps_its_other_flag(opened):
    flag = "--bcrypt-cost={bcrypt_cost}".format(
        **opened.recorded["branches"]["options"]
    )
    opened.await_check("stock", is_healthy)

    (member,) = find_member_processes(opened.panel, "stock")

    assert flag in member.cmdline()
