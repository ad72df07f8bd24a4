"""The requests that continuous backup of a real etcd makes to a real S3 server."""

import subprocess
import threading
from contextlib import closing, contextmanager

import pytest
from django.db import connection
from django.db.models import F

from clusters import actions, queries
from clusters.core.backups.change_log import Segment
from clusters.core.backups.destinations import DestinationAddress
from clusters.engine.change_log import recorder
from clusters.models import ChangeRecorder, ChangeSegment, Destination
from tests.engine.change_log import change_logs
from tests.engine.change_log.change_logs import Log
from tests.engine.change_log.test_change_log import put, replace_panel, sync, warnings
from tests.engine.conftest import ACTOR
from tests.engine.external import backups
from tests.engine.keyspace import key_restore
from tests.management import conftest as commands
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.s3 import KEY, bucket_at, s3_server
from tests.support.backups.s3_proxy import s3_proxy
from tests.up.panels import until

broker, etcd, process_host = key_restore.broker, key_restore.etcd, backups.process_host
connect, keys = key_restore.connect, key_restore.keys
short_cycles, manage = change_logs.short_cycles, commands.manage

pytestmark = [pytest.mark.usefixtures("process_host", "short_cycles"), pytest.mark.real]

SCHEDULE = "/api/v1/clusters/prod/snapshots/schedule/"
VERSIONING = (
    '<VersioningConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">'
    "<Status>Enabled</Status></VersioningConfiguration>"
)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with s3_server(tmp_path_factory.mktemp("s3")) as url:
        yield url


@pytest.fixture
def log(keys, finish):
    return Log(finish, keys.cluster)


@pytest.fixture
def requests(server, tmp_path, transactional_db):
    """Add a bucket, and return the method and path of each request to it."""
    seen = []
    with s3_proxy(server, lambda one: seen.append(f"{one.command} {one.path}")) as url:
        add_bucket(bucket_at(url, tmp_path.name))
        yield seen


def add_bucket(where):
    request = destination_request(name="offsite", where=where, secrets=KEY)
    actions.add_destination(ACTOR, request)


def segment_uploads(requests, after=0):
    """Return the uploaded segments that end after a revision."""
    names = (one.rpartition("/")[2] for one in requests if one.startswith("PUT"))
    return [one for one in map(Segment.parse, names) if one and one.last > after]


@contextmanager
def running_recorder(log):
    ChangeRecorder.objects.update(busy_until=None)
    stop = threading.Event()
    running = recorder.Recorder(log.catalog, stop)

    def run():
        with closing(connection):
            running.run("worker", "none")

    (thread := threading.Thread(target=run)).start()
    try:
        yield running
    finally:
        stop.set()
        thread.join()


def test_the_changes_of_an_interval_are_merged_before_their_upload(
    log, keys, requests, monkeypatch
):
    monkeypatch.setattr("clusters.engine.change_log.upkeep.PERIOD_SECONDS", 10**10)
    with log.recording():
        log.take_base()
    sync()
    actions.change_schedule(ACTOR, "prod", {"upload_seconds": 600})
    with running_recorder(log) as running:
        until(
            lambda: running._released_at and not running._threads["upkeep"].is_alive()
        )
        last = [log.reach(put(keys, a=str(number))) for number in range(5)][-1]
        sync()
        assert (segment_uploads(requests, after=last - 5), warnings()) == ([], set())
        actions.change_schedule(ACTOR, "prod", {"upload_seconds": 5})
        until(
            ChangeSegment.objects.filter(
                name__contains=f"_{last}_", places=Destination.objects.get()
            ).exists
        )
    # Under load, a change without an exact time begins another file.
    assert len(segment_uploads(requests, after=last - 5)) < 5

    replace_panel(log)
    assert [run.last for run in log.window.runs if run.bases] == [last]


def test_held_segments_are_uploaded_after_their_recorder_has_stopped(
    log, keys, requests
):
    actions.change_schedule(ACTOR, "prod", {"upload_seconds": 600})
    with log.recording():
        log.take_base()
        log.reach(put(keys, a="1"))
    sync()
    assert not segment_uploads(requests)
    ChangeSegment.objects.update(held_until=F("held_until") - 620)
    sync()
    assert len(segment_uploads(requests)) == len(log.folder.list_names())


def test_a_sync_lists_the_bucket_once(log, keys, requests):
    with log.recording():
        log.take_base()
        sync()
        log.reach(put(keys, a="1"))
        log.take_snapshot()
    requests.clear()
    sync()
    assert sum("list-type=2" in one for one in requests) == 1
    row = queries.destination_row("offsite")
    assert (row.copies, row.is_versioned) == (2, False)


def test_a_versioned_bucket_gets_a_reminder(log, server, manage, admin_client):
    curl = ["curl", "--fail-with-body", "-sXPUT", "--aws-sigv4", "aws:amz:us-east-1:s3"]
    curl += ["-u", f"{KEY.access_key}:{KEY.secret_key}"]
    curl += ["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]
    subprocess.run([*curl, f"{server}/versioned"], check=True)
    versioning = ["-H", "Content-Type: application/xml", "-d", VERSIONING]
    subprocess.run([*curl, *versioning, f"{server}/versioned?versioning="], check=True)
    add_bucket(DestinationAddress(address="s3://versioned/etcd", endpoint=server))
    sync()
    assert Destination.objects.get().is_versioned  # by its marker
    Destination.objects.update(is_versioned=False)
    log.take_snapshot()
    for _ in range(2):  # the second writes nothing
        sync()
    reminder = "a lifecycle rule expires noncurrent versions"
    assert reminder in manage("list_destinations").out
    assert reminder in admin_client.get("/destinations/").content.decode()
    assert admin_client.get("/api/v1/destinations/offsite/").json()["is_versioned"]


def test_every_interface_sets_the_interval_and_shows_the_estimate(
    log, manage, admin_client
):
    assert "PUT" not in manage("schedule_snapshots", "prod").out
    add_bucket(bucket_at("http://127.0.0.1:1", "etcd"))
    assert "about 21,744 PUT requests" in manage("schedule_snapshots", "prod").out
    printed = manage("schedule_snapshots", "prod", "--upload-interval", "1m").out
    assert "every 60 s, a busy cluster sends about 1,584 PUT requests" in printed

    for wrong in (0, 3, 601, "soon", None):
        body = {"upload_seconds": wrong}
        assert admin_client.patch(SCHEDULE, body, "application/json").status_code in {
            400,
            422,
        }
    assert queries.snapshot_schedule("prod").upload_seconds == 60
    answer = admin_client.patch(SCHEDULE, {"upload_seconds": "10m"}, "application/json")
    assert answer.json()["daily_uploads"] == 288

    form = {"hours": 1, "continuous": "on", "window_hours": 24, "upload_seconds": 30}
    page = admin_client.post("/clusters/prod/snapshots/schedule/", form, follow=True)
    assert "about 3,024 PUT requests" in page.content.decode()
