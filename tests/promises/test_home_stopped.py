"""A recorded home's stopped cluster, protection, clone and kept key still work."""

import pytest

from clusters.core.backups.key_file import KEY_FILE
from tests.promises.home import MOVED_PATH, change, etcdctl
from tests.promises.opening import homes_with
from tests.promises.record_stopped import (
    KEY,
    PASSPHRASE,
    REMOVED_DESTINATION,
    VALUE,
    hash_key_file,
)
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.panels import find_member_processes, is_healthy
from tests.up.panels import until

pytestmark = pytest.mark.real

HOMES = homes_with("stopped")


def read(opened, name):
    return etcdctl(*endpoints(opened, name), "get", "--print-value-only", KEY).strip()


def test_a_stopped_cluster_stays_stopped_and_then_starts_with_its_data(opened):
    assert opened.await_check("staging")["verdict"]["state"] == "stopped"
    assert not find_member_processes(opened.panel, "staging")

    submit_and_wait(opened, "POST", "/clusters/staging/start/", {})

    cluster = opened.await_check("staging", is_healthy)
    assert (cluster["bind_address"], cluster["drift"]) == ("127.0.0.2", [])
    assert read(opened, "staging") == VALUE


def test_a_protected_cluster_cannot_be_deleted(opened):
    status, answer = opened.ask("DELETE", "/clusters/staging/?confirm=staging")
    assert (status, answer["code"]) == (409, "cluster_protected")


def test_a_clone_has_the_keys_of_its_source(opened):
    assert read(opened, "review") == VALUE


def test_a_kept_key_returns_to_the_copies_that_need_it(opened):
    folder = MOVED_PATH / REMOVED_DESTINATION.name
    body = {"name": "found", "address": str(folder), "passphrase": PASSPHRASE}

    change(opened, "POST", "/places/", body)
    try:
        until((folder / KEY_FILE).exists, explain=lambda: opened.get("/places/found/"))
    finally:  # the other tests expect only the recorded destination
        path = "/places/found/?confirm=found&accept=only_copies"
        change(opened, "DELETE", path, None)

    assert hash_key_file(folder) == opened.recorded["stopped"]["key_file"]
