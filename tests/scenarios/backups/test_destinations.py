"""A new panel restores a cluster from only a destination's address, key and
passphrase.
"""

from contextlib import contextmanager

import obstore

from clusters.backups.object_stores import open_bucket_store
from clusters.core.backups.key_file import KEY_FILE, MARKER_FILE
from tests.scenarios.backups.test_restore import keys
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.conftest import driven_panel
from tests.scenarios.discovery_setup import version
from tests.scenarios.panels import ports, unique
from tests.support.backups.s3 import BUCKET, KEY, bucket_at, s3_server
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.up.panels import until


def destination_body(url):
    return {
        "name": "offsite",
        "address": f"s3://{BUCKET}/etcd",
        "endpoint": url,
        "access_key": KEY.access_key,
        "secret_key": KEY.secret_key,
        "passphrase": "correct horse battery",
    }


def add_destination(driven, url):
    """Add the destination and wait until a worker has found it usable."""
    status, answer = driven.ask("POST", "/places/", destination_body(url))
    assert status == 201, answer
    until(lambda: driven.get("/places/offsite/")["usable"])


def copies(driven):
    found = driven.get("/places/offsite/")
    return None if found["waiting"] else found["copies"]


@contextmanager
def another_panel(folder):
    yield from driven_panel(folder, {})


def test_a_new_panel_restores_from_the_copies_of_the_old_one(
    discovery_panel, name, tmp_path
):
    driven = discovery_panel.driven
    body = discovery_panel.body("static", "local", name, version=version("3.7"), size=1)
    submit_and_wait(driven, "POST", "/clusters/", {**body, "accept": ["size_one"]})
    with s3_server(tmp_path) as url:
        add_destination(driven, url)
        try:
            submit_and_wait(driven, "POST", f"/clusters/{name}/snapshots/")
            with ContinuousWriter(endpoints(driven, name)).going_on() as writes:
                until(lambda: len(writes.kept) > 20)
            before = keys(driven, name)
            submit_and_wait(driven, "POST", f"/clusters/{name}/snapshots/")
            both = driven.get(f"/clusters/{name}/snapshots/")["results"]
            oldest, newest = sorted(both, key=lambda row: row["revision"])
            until(
                lambda: (
                    copies(driven) and _destinations_of(driven, newest) == ["offsite"]
                )
            )
            driven.ask("DELETE", f"/snapshots/{oldest['id']}/")
        finally:
            driven.ask("DELETE", "/places/offsite/?confirm=offsite&accept=only_copies")

        with another_panel(tmp_path / "new") as fresh:
            add_destination(fresh, url)
            until(lambda: _ids(fresh) >= {newest["id"]})
            found = fresh.get(f"/snapshots/{newest['id']}/")
            assert (found["is_here"], found["places"]) == (False, ["offsite"])
            other = unique("returned")
            submit_and_wait(
                fresh,
                "POST",
                f"/snapshots/{newest['id']}/restore/",
                {"name": other, "accept": ["size_one"], **ports(1)},
            )
            assert keys(fresh, other) == before
            fresh.succeeded(fresh.delete(other))


def test_the_key_outlasts_an_expiry_rule_and_a_removal(discovery_panel, name, tmp_path):
    driven, path = discovery_panel.driven, "/destinations/offsite/"
    body = discovery_panel.body("static", "local", name, version=version("3.7"), size=1)
    submit_and_wait(driven, "POST", "/clusters/", {**body, "accept": ["size_one"]})
    with s3_server(tmp_path) as url:
        bucket = open_bucket_store(
            bucket_at(url, "etcd"), KEY, checksums=True, for_uploads=False
        )
        add_destination(driven, url)
        try:
            submit_and_wait(driven, "POST", f"/clusters/{name}/snapshots/")
            snapshot = driven.get(f"/clusters/{name}/snapshots/")["results"][0]
            until(lambda: _destinations_of(driven, snapshot))
            key_file = bytes(obstore.get(bucket, KEY_FILE).bytes())
            obstore.delete(bucket, [MARKER_FILE, KEY_FILE])
            driven.ask("POST", f"{path}check/")
            until(
                lambda: KEY_FILE in {f["path"] for f in obstore.list(bucket).collect()}
            )
            until(lambda: driven.get(path)["usable"])
            # With a wrong secret key, the panel cannot repair the next loss.
            keys = {"access_key": KEY.access_key, "secret_key": "wrong"}
            driven.ask("PATCH", path, keys)
            until(lambda: driven.get(path)["code"] == "place_refused")
            obstore.delete(bucket, [MARKER_FILE, KEY_FILE])
        finally:
            removal = driven.ask("DELETE", f"{path}?confirm=offsite")
        assert removal[0] == 204, removal
        wrong = destination_body(url) | {"passphrase": "not the same"}
        driven.ask("POST", "/destinations/", wrong)
        until(lambda: driven.get(path)["code"] == "passphrase_wrong")
        driven.ask("DELETE", f"{path}?confirm=offsite")
        assert KEY_FILE not in {f["path"] for f in obstore.list(bucket).collect()}
        add_destination(driven, url)
        driven.ask("DELETE", f"{path}?confirm=offsite")
        assert bytes(obstore.get(bucket, KEY_FILE).bytes()) == key_file
        with another_panel(tmp_path / "new") as fresh:
            add_destination(fresh, url)
            until(lambda: snapshot["id"] in _ids(fresh))
            fresh.ask("POST", f"/snapshots/{snapshot['id']}/fetch/")
            until(lambda: fresh.get(f"/snapshots/{snapshot['id']}/")["is_here"])


def _destinations_of(driven, snapshot):
    return driven.get(f"/snapshots/{snapshot['id']}/")["places"]


def _ids(driven):
    return {row["id"] for row in driven.get("/snapshots/")["results"]}
