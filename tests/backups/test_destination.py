"""Plain and encrypted copies in folders, on a real S3 server and on Azurite."""

import errno
import json
import os
import re
import shutil
import subprocess
import time
import uuid
from contextlib import closing
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import obstore
import pytest

from clusters.backups import object_stores
from clusters.backups.change_log_destination import ChangeLogDestination
from clusters.backups.destination import SnapshotDestination
from clusters.backups.encryption import new_identity
from clusters.core.backups.destinations import DestinationAddress, DestinationSecrets
from clusters.core.errors import BackendError, Unavailable
from clusters.engine.backups import interruption
from tests.cloud.azurite import ACCOUNT_KEY, azurite_server
from tests.cloud.certificate import write_certificate
from tests.support.backups.manifests import manifest
from tests.support.backups.s3 import KEY, bucket_at, s3_server
from tests.support.backups.s3_proxy import s3_proxy

PASSPHRASE = "correct horse battery"
TAKEN = manifest(size=15)
PIECES = [b"abc"] * 5


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with s3_server(tmp_path_factory.mktemp("s3")) as url:
        yield url


@pytest.fixture(scope="module")
def azurite(tmp_path_factory):
    folder = tmp_path_factory.mktemp("azurite")
    with azurite_server(folder, write_certificate(folder)) as started:
        yield started


@pytest.fixture(
    params=[
        "folder",
        pytest.param("bucket", marks=pytest.mark.real),
        pytest.param("azure", marks=pytest.mark.real),
    ]
)
def where(request, tmp_path):
    """An unused destination address and its secrets."""
    if request.param == "folder":
        return DestinationAddress(address=str(tmp_path)), DestinationSecrets()
    if request.param == "azure":
        azurite = request.getfixturevalue("azurite")
        return azurite.container_at(tmp_path.name), ACCOUNT_KEY
    url = request.getfixturevalue("server")
    return bucket_at(url, tmp_path.name), KEY


def open_destination(where, passphrase="", *, is_known=False):
    destination = SnapshotDestination(*where)
    destination.initialize(passphrase, is_known=is_known)
    return destination


def open_error_code(where, passphrase="", **how):
    with pytest.raises(BackendError) as refused:
        open_destination(where, passphrase, **how)
    return refused.value.code


@pytest.mark.parametrize("passphrase", ["", PASSPHRASE])
def test_copy_can_be_read_by_another_panel(where, passphrase):
    open_destination(where, passphrase).save(TAKEN, PIECES)

    destination = open_destination(
        where, passphrase
    )  # needs only address, key and passphrase
    assert destination.keys() == {TAKEN.key}
    assert destination.manifest(TAKEN.key) == TAKEN
    assert b"".join(destination.read_chunks(TAKEN.key)) == b"".join(PIECES)

    destination.remove(TAKEN.key)
    destination.remove(TAKEN.key)  # idempotent
    assert destination.keys() == frozenset()


@pytest.mark.parametrize("passphrase", ["", PASSPHRASE])
def test_another_thread_can_interrupt_an_upload(where, passphrase, monkeypatch):
    destination, sent = open_destination(where, passphrase), []
    monkeypatch.setattr(interruption, "_POLL_SECONDS", 0.01)
    interrupter = interruption.Interrupter(lambda: len(sent) > 12)

    def chunks():
        for number in range(300):
            sent.append(number)
            yield bytes(1 << 20)

    with interrupter.polling(), pytest.raises(interruption.Interrupted):
        destination.save(TAKEN, interrupter.wrap(chunks()))

    assert destination.keys() == frozenset()


@pytest.mark.parametrize("passphrase", ["", PASSPHRASE])
def test_a_download_continues_from_an_offset(where, passphrase):
    destination, content = open_destination(where, passphrase), os.urandom(6 << 20)
    destination.save(TAKEN, [content])
    size, version = destination.stat(destination.data_path(TAKEN.key))
    with closing(
        destination.read_file(destination.data_path(TAKEN.key))
    ) as interrupted:
        start = next(interrupted)[:100_001]
    stored = start + b"".join(
        destination.read_file(destination.data_path(TAKEN.key), len(start))
    )
    assert (len(stored), version) == destination.stat(destination.data_path(TAKEN.key))
    assert b"".join(destination.decrypt([stored])) == content
    for offset in (5 << 20, size - 1):  # the upload's second part, and the last byte
        assert (
            b"".join(destination.read_file(destination.data_path(TAKEN.key), offset))
            == stored[offset:]
        )

    destination.save(TAKEN, [content[::-1]])
    assert destination.stat(destination.data_path(TAKEN.key))[1] != version
    destination.remove(TAKEN.key)
    with pytest.raises(BackendError, match="no longer exists"):
        destination.stat(destination.data_path(TAKEN.key))
    with pytest.raises(BackendError, match="no longer exists"):
        destination.read_file(destination.data_path(TAKEN.key), len(start))


def test_encrypted_destination_requires_the_passphrase(where, monkeypatch):
    with monkeypatch.context() as patch:  # a new key needs no slow unlocking
        patch.delattr("clusters.backups.destination.unlock_identity")
        open_destination(where, PASSPHRASE).save(TAKEN, PIECES)
    assert open_error_code(where) == "passphrase_missing"
    assert open_error_code(where, "wrong horse") == "passphrase_wrong"


def test_passphrase_for_an_unencrypted_destination_is_rejected(where):
    open_destination(where)
    assert open_error_code(where, PASSPHRASE) == "place_open"


def test_a_conditional_write_keeps_the_first_file(where, monkeypatch):
    first, second = open_destination(where), open_destination(where)
    first._create("contested", b"first")
    monkeypatch.setattr(second, "_read_small", lambda _: None)  # it looked too early
    second._create("contested", b"second")
    assert first._read_small("contested") == b"first"


@pytest.mark.parametrize("size", [10, 6 << 20])
def test_a_segment_can_be_replaced_and_removed(where, size):
    open_destination(where)
    destination, content = ChangeLogDestination(*where), os.urandom(size)
    for written in (b"damaged", content):
        destination.save_segment("cluster", "segment", written)
    assert b"".join(destination.read_segment("cluster", "segment")) == content
    destination.remove_segment("cluster", "segment")
    with pytest.raises(BackendError, match="no longer exists"):
        destination.read_segment("cluster", "segment")


def test_a_log_folder_that_is_removed_during_a_listing_is_skipped(
    tmp_path, monkeypatch
):
    where = (DestinationAddress(address=str(tmp_path)), DestinationSecrets())
    destination, iterdir = open_destination(where), Path.iterdir
    kept, removed = str(uuid.uuid4()), str(uuid.uuid4())
    for cluster in (kept, removed):
        ChangeLogDestination(*where).save_segment(cluster, "segment", b"changes")
    (folder,) = (tmp_path / removed).iterdir()

    def remove_first(path):
        if path == folder:
            shutil.rmtree(folder)
        return iterdir(path)

    monkeypatch.setattr(Path, "iterdir", remove_first)
    (path,) = destination.list_copies()
    assert path.startswith(kept)


def test_a_copy_that_fails_leaves_nothing(where):
    destination = open_destination(where)

    def pieces():
        yield b"x" * (17 << 20)  # more than one part of an upload
        raise ValueError("the disk of the panel is gone")

    with pytest.raises(BackendError):
        destination.save(TAKEN, pieces())
    assert destination.keys() == frozenset()


def test_abandoned_partial_file_is_removed_after_a_day(tmp_path):
    destination = open_destination(
        (DestinationAddress(address=str(tmp_path)), DestinationSecrets())
    )
    destination.save(TAKEN, PIECES)
    kept, left = tmp_path / f"{TAKEN.key}.db", tmp_path / f"{TAKEN.key}9.db#1"
    (tmp_path / f"{TAKEN.key}.json").unlink()  # the data may be the only file left
    for age, are_there in ((0, True), (2 * 86400, False)):
        left.write_bytes(b"half")
        for file in (kept, left):
            os.utime(file, (time.time() - age,) * 2)
        destination.clean_up()
        assert (kept.exists(), left.exists()) == (True, are_there)


def test_unmounted_folder_is_not_reinitialized(tmp_path):
    assert open_error_code(
        (DestinationAddress(address=str(tmp_path)), DestinationSecrets()), is_known=True
    ) == ("place_empty")
    assert list(tmp_path.iterdir()) == []


def test_a_folder_that_is_not_there(tmp_path):
    gone = DestinationAddress(address=str(tmp_path / "gone"))
    assert open_error_code((gone, DestinationSecrets())) == "folder_missing"


def test_files_can_be_decrypted_without_the_panel(tmp_path):
    """Uses the documented commands, if `age` is installed."""
    age = shutil.which("age")
    where = (DestinationAddress(address=str(tmp_path)), DestinationSecrets())
    open_destination(where, PASSPHRASE).save(TAKEN, PIECES)
    encrypted = (tmp_path / f"{TAKEN.key}.db.age").read_bytes()
    assert encrypted.startswith(b"age-encryption.org/v1\n")
    locked = (tmp_path / "etcdpanel-key.age").read_bytes()
    assert locked.startswith(b"age-encryption.org/v1\n-> scrypt ")
    if age:  # the passphrase needs a terminal, so use the key
        key = tmp_path / "key.txt"
        key.write_text(open_destination(where, PASSPHRASE)._identity)
        command = [age, "-d", "-i", str(key), str(tmp_path / f"{TAKEN.key}.db.age")]
        assert subprocess.check_output(command) == b"".join(PIECES)


def test_unknown_destination_format_is_rejected(tmp_path):
    (tmp_path / "etcdpanel.json").write_text(json.dumps({"format": 2}))
    assert (
        open_error_code(
            (DestinationAddress(address=str(tmp_path)), DestinationSecrets())
        )
        == "place_unknown"
    )


@pytest.mark.real
@pytest.mark.parametrize("wrong", ["access_key", "secret_key"])
def test_revoked_key_is_reported(server, wrong):
    where = bucket_at(server, "any"), replace(KEY, **{wrong: "ended"})
    assert open_error_code(where) == "place_refused"


@pytest.mark.real
def test_aws_environment_variables_are_ignored(server, monkeypatch):
    """They belong to other programs and would redirect the copies."""
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:1")
    monkeypatch.setenv("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:1")
    monkeypatch.setenv("AWS_SESSION_TOKEN", "another")
    monkeypatch.setenv("AWS_SKIP_SIGNATURE", "true")
    open_destination((bucket_at(server, "environment"), KEY)).save(TAKEN, PIECES)


def test_a_server_that_is_not_there():
    where = bucket_at("http://127.0.0.1:1", "any"), KEY
    with pytest.raises(Unavailable, match="Connection refused"):
        open_destination(where)


@pytest.mark.real
def test_tls_failure_is_reported(server):
    where = bucket_at(server.replace("http:", "https:"), "any"), KEY
    assert open_error_code(where) == "place_silent"


@pytest.mark.real
def test_parts_are_small_and_may_take_longer_than_a_read(server, monkeypatch):
    monkeypatch.setattr(object_stores, "READ_TIMEOUT", timedelta(seconds=3))
    sizes = []

    def slow_line(request):
        if "partNumber" in request.path:
            sizes.append(int(request.headers["Content-Length"]))
            time.sleep(3.5)

    with s3_proxy(server, slow_line) as url:
        destination = open_destination((bucket_at(url, "slow"), KEY))
        destination.save(TAKEN, [b"x" * (1 << 20)] * 6)
        assert destination.keys() == {TAKEN.key}
    assert sorted(sizes) == [1 << 20, 5 << 20]


@pytest.mark.real
@pytest.mark.parametrize("status", [400, 501])
def test_a_server_without_conditional_writes(server, status):
    def refuse(request):
        return (status, "NotImplemented") if request.headers["If-None-Match"] else None

    with s3_proxy(server, refuse) as url:
        where = bucket_at(url, f"unconditional-{status}"), KEY
        open_destination(where).save(TAKEN, PIECES)
        assert open_destination(where, is_known=True).keys() == {TAKEN.key}


def test_a_disk_without_hard_links_keeps_its_key(tmp_path, monkeypatch):
    put = obstore.put

    def without_links(*given, **named):
        if named.get("mode") == "create":
            raise OSError(errno.EPERM, "Operation not permitted")
        return put(*given, **named)

    monkeypatch.setattr(obstore, "put", without_links)
    where = DestinationAddress(address=str(tmp_path)), DestinationSecrets()
    open_destination(where, PASSPHRASE).save(TAKEN, PIECES)
    (tmp_path / "etcdpanel.json").unlink()
    assert open_destination(where, PASSPHRASE).manifest(TAKEN.key) == TAKEN


def test_only_a_clusters_folder_must_be_readable(tmp_path, monkeypatch):
    closed, iterdir = {tmp_path / "lost+found"}, Path.iterdir

    def as_a_user(path):  # permissions do not stop root, who runs CI
        if path in closed:
            raise PermissionError(errno.EACCES, "Permission denied")
        return iterdir(path)

    (tmp_path / "lost+found").mkdir()
    monkeypatch.setattr(Path, "iterdir", as_a_user)
    taken = replace(TAKEN, cluster_uuid="5d2bd9a4-6a0f-5f5c-8c43-6d8ffb9d1a61")
    destination = open_destination(
        (DestinationAddress(address=str(tmp_path)), DestinationSecrets())
    )
    destination.save(taken, PIECES)
    assert destination.keys() == {taken.key}
    closed.add(tmp_path / taken.cluster_uuid)
    with pytest.raises(BackendError, match="Permission denied"):
        destination.keys()


def test_unfinished_files_are_removed_but_not_other_programs_files(tmp_path):
    destination = open_destination(
        (DestinationAddress(address=str(tmp_path)), DestinationSecrets())
    )
    files = [tmp_path / f"{TAKEN.key}.db#1", tmp_path / "photos/library.db"]
    for file in files:
        file.parent.mkdir()
        file.write_bytes(b"old")
        os.utime(file, (0, 0))
    destination.clean_up()
    assert [file.exists() for file in files] == [False, True]


def test_emptied_encrypted_destination_never_becomes_plain(tmp_path):
    address = DestinationAddress(address=str(tmp_path))
    known = address, DestinationSecrets(identity=new_identity())
    assert open_error_code(known) == "place_empty"
    open_destination((address, DestinationSecrets()))
    assert open_error_code(known) == "place_open"


def test_a_key_from_a_much_faster_machine_is_not_called_a_wrong_passphrase(tmp_path):
    where = DestinationAddress(address=str(tmp_path)), DestinationSecrets()
    open_destination(where, PASSPHRASE)
    key = tmp_path / "etcdpanel-key.age"
    key.write_bytes(re.sub(rb"(scrypt \S+) \d+", rb"\1 40", key.read_bytes()))
    assert open_error_code(where, PASSPHRASE) == "key_too_costly"
