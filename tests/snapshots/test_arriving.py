"""A file from elsewhere is taken in, or refused as soon as it can be told."""

import json
import os
import signal
import subprocess
import sys

import pytest

from clusters.core.errors import SpecError
from clusters.core.sizes import DISK_NEEDED
from clusters.snapshots import arriving
from clusters.snapshots.arriving import UploadStaging
from clusters.snapshots.folder import SnapshotFolder
from tests.manifests import manifest
from tests.samples import LINES, database, sample

MIB = 1024**2
ROOM = 64 * MIB


def send(root, pieces, room=ROOM):
    with UploadStaging(root).receive(room) as arrival:
        for piece in pieces:
            arrival.write(piece)
        arrival.finish()


def refusal(root, *pieces, room=ROOM):
    """The code and the sentence; and nothing stays behind."""
    with pytest.raises(SpecError) as refused:
        send(root, pieces, room)
    assert left(root) == set()
    (problem,) = refused.value.problems
    assert problem.field == "file"
    return problem.code, str(problem.text)


def left(root):
    return {path.name for path in root.rglob("*") if path.is_file()} - {"alone"}


@pytest.mark.parametrize("line", LINES)
def test_a_snapshot_of_each_line_is_taken_in(tmp_path, line):
    whole = sample(line)
    folder = SnapshotFolder(tmp_path)
    taken = manifest(cluster_uuid="new", size=len(whole))
    with folder.uploads.receive(ROOM) as arrival:
        for at in range(0, len(whole), 1000):
            arrival.write(whole[at : at + 1000])
        arrival.finish()
        folder.store_upload(taken, arrival.path)
    assert folder.keys() == {taken.key}
    assert folder.manifest(taken.key) == taken
    assert folder.data(taken.key).read_bytes() == whole


@pytest.mark.parametrize(
    ("code", "content"),
    [
        ("file_empty", b""),
        ("file_packed", b"7z\xbc\xaf\x27\x1c"),
        ("archive_damaged", b"PK\x03\x04" + bytes(600)),
        ("file_describes", json.dumps(manifest().as_json()).encode()),
        ("no_snapshot", b"just a text"),
        ("no_snapshot", bytes(4096)),
    ],
)
def test_what_is_none_is_called_by_its_name(tmp_path, code, content):
    assert refusal(tmp_path, content)[0] == code


def test_no_more_than_the_first_piece_of_zeros_is_taken(tmp_path):
    pieces = iter([bytes(MIB)] * 10_000)
    assert refusal(tmp_path, *[next(pieces)])[0] == "no_snapshot"
    with pytest.raises(SpecError):
        send(tmp_path, pieces)
    assert sum(1 for _ in pieces) == 9_998


def test_a_file_that_is_cut_short_says_how_much_is_missing(tmp_path):
    code, text = refusal(tmp_path, sample()[:-1000])
    assert code == "snapshot_cut"
    assert "19,512 of 20,512 bytes" in text
    assert refusal(tmp_path, sample()[:-1])[0] == "snapshot_cut"


def test_an_altered_file_is_refused(tmp_path):
    content = bytearray(sample())
    content[-1000] ^= 1
    assert refusal(tmp_path, bytes(content))[0] == "snapshot_altered"


def test_the_database_of_a_member_is_told_from_a_snapshot(tmp_path):
    code, text = refusal(tmp_path, database())
    assert code == "member_database"
    assert "etcdctl snapshot save" in text


def test_a_file_without_room_is_refused(tmp_path, monkeypatch):
    monkeypatch.setattr(arriving, "_SPACE_CHECK_BYTES", MIB)
    pieces = [sample(), *[bytes(MIB)] * 8]
    code, text = refusal(tmp_path, *pieces, room=4 * MIB)
    assert code == "snapshots_full"
    assert "leave 4 MB" in text


def test_two_at_a_time_share_the_room(tmp_path, monkeypatch):
    monkeypatch.setattr(arriving, "_SPACE_CHECK_BYTES", MIB)
    with UploadStaging(tmp_path).receive(4 * MIB) as other:
        other.write(sample() + bytes(3 * MIB))
        with pytest.raises(SpecError) as refused:
            send(tmp_path, [sample(), bytes(2 * MIB)], room=4 * MIB)
        assert refused.value.code == "snapshots_full"


def test_what_the_disk_has_no_room_for_is_refused_before_it_comes(
    tmp_path, monkeypatch
):
    free = os.statvfs(tmp_path)
    there = free.f_bavail * free.f_frsize
    with (
        UploadStaging(tmp_path).receive(1 << 60) as arrival,
        pytest.raises(SpecError) as no,
    ):
        arrival.expect(there - DISK_NEEDED // 2)
    assert no.value.code == "disk_full"


KILLED = """
import sys, time
from pathlib import Path
from clusters.snapshots.arriving import UploadStaging
from tests.samples import sample
with UploadStaging(Path(sys.argv[1])).receive(1 << 30) as arrival:
    arrival.write(sample())
    print("writes", flush=True)
    sys.stdin.read()
"""


def test_what_a_killed_process_has_left_goes_and_what_one_writes_stays(tmp_path):
    asked = [sys.executable, "-c", KILLED, str(tmp_path)]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(asked, **pipes) as process:
        assert process.stdout.readline() == b"writes\n"
        SnapshotFolder(tmp_path).uploads.clean_up()
        assert "data" in left(tmp_path)
        process.send_signal(signal.SIGKILL)
    SnapshotFolder(tmp_path).uploads.clean_up()
    assert left(tmp_path) == set()
