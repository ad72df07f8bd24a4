"""Analyze a snapshot or a member's database that the panel does not store.

The file is only read, and no lock is kept: a member may start on it meanwhile.
"""

import os
import stat
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import BinaryIO

from clusters.backups.bbolt import (
    DamagedDatabaseError,
    Database,
    Meta,
    map_file,
    newest_meta,
)
from clusters.backups.checksum import TRAILER_BYTES, Checksum
from clusters.backups.contents import read_alarms, summarize
from clusters.backups.file_types import (
    MEMBER_DATABASE,
    SNIFF_BYTES,
    detect_archive_format,
    diagnose_bad_checksum,
    diagnose_header,
    not_a_snapshot_error,
)
from clusters.backups.history_child import analyze_scans
from clusters.backups.history_usage import HistoryScan, Progress
from clusters.backups.member_files import DATABASE_LOCATIONS, is_locked
from clusters.backups.private_copy import PrivateCopy
from clusters.backups.unpacking import Unpacker
from clusters.core.advice.evidence import Evidence, History
from clusters.core.analysis.results import Gap, SnapshotScope
from clusters.core.checkup.kubernetes import KEYS, detect_kubernetes
from clusters.core.diagnose.database import AnalyzedDatabase
from clusters.core.errors import BackendError, PanelError
from clusters.core.text import NOTHING, Text, quote, say
from clusters.disk import describe_os_error

# Receives a stage, and the share of it that is done.
StageProgress = Callable[[Text, float], None]

# Large, because the hashing thread waits for the interpreter after each.
_CHUNK_BYTES = 4 << 20
# These hold both meta pages, whatever the page size.
_META_BYTES = 1 << 17
_ASK_MEMBER = say("For a running member, use --endpoints with --analyze.")
_WITHOUT_WAL = Gap(
    part="history",
    code=MEMBER_DATABASE,
    message=say(
        "A member's database has no checksum, so damaged values go unnoticed. Its WAL "
        "was not read, and may hold newer writes."
    ),
)
_IN_USE = Gap(
    part="history",
    code="database_in_use",
    message=say("The database is in use, but did not change while it was read."),
    advice=_ASK_MEMBER,
)


def analyze_path(path: Path, progress: StageProgress) -> AnalyzedDatabase:
    """Analyze a file, which may be packed, or a data directory; raise PanelError."""
    try:
        path = _find_file(path)
        with path.open("rb") as file:
            head = file.read(SNIFF_BYTES)
            if problem := diagnose_header(head):
                is_json = problem.code == "file_describes"
                raise not_a_snapshot_error() if is_json else problem
            if detect_archive_format(head):
                return _analyze_archive(file, progress)
            found = analyze_database(file, progress)
            return _with_gaps(found, _IN_USE) if is_locked(path) else found
    except OSError as error:
        why = describe_os_error(error)
        text = say("{path}: {why}.", path=quote(str(path)), why=why)
        is_address = ":" in str(path) and isinstance(error, FileNotFoundError)
        advice = _ASK_MEMBER if is_address else NOTHING
        raise BackendError(text, code="snapshot_unreadable", advice=advice) from error


def analyze_database(file: BinaryIO, progress: StageProgress) -> AnalyzedDatabase:
    """Verify and analyze an open file that is not packed; raise PanelError."""
    if (meta := _read_meta(file)) is None:
        raise _damaged_error()

    def report(share: float) -> None:
        _require_unchanged(file, meta)
        progress(say("Reading the keys"), share)

    found, is_over = None, threading.Event()
    with ThreadPoolExecutor(1) as thread:
        try:
            verified = thread.submit(_verify, file, meta, is_over)
            with suppress(DamagedDatabaseError):
                found = _scan(file, meta, report)
            _require_unchanged(file, meta)
            gaps = verified.result()  # its error says more than that of the scan
        finally:
            is_over.set()
    if found is None:
        raise _damaged_error()
    return _with_gaps(found, *gaps)


def _find_file(path: Path) -> Path:
    if stat.S_ISREG(path.stat().st_mode):
        return path
    for name in DATABASE_LOCATIONS:
        with suppress(FileNotFoundError, NotADirectoryError):
            if stat.S_ISREG((path / name).stat().st_mode):
                return path / name
    text = say(
        "{path} is neither a regular file nor a data directory with member/snap/db.",
        path=quote(str(path)),
    )
    raise PanelError(text, code="no_snapshot")


def _analyze_archive(archive: BinaryIO, progress: StageProgress) -> AnalyzedDatabase:
    with PrivateCopy() as copy:
        unpacker = Unpacker(copy.folder, copy.require_space)
        for share in copy.fill(unpacker.database(archive)):
            progress(say("Unpacking"), share)
        found = analyze_database(copy.file, progress)
    ignored = unpacker.iter_warnings()
    gaps = (Gap(part="history", code=one.code, message=one.text) for one in ignored)
    return _with_gaps(found, *gaps)


def _verify(file: BinaryIO, meta: Meta, is_over: threading.Event) -> tuple[Gap, ...]:
    size, checksum = file.seek(0, os.SEEK_END), Checksum()
    if size > meta.size and size % meta.page_size == TRAILER_BYTES:
        file.seek(0)
        while not is_over.is_set() and (chunk := file.read(_CHUNK_BYTES)):
            checksum.update(chunk)
    if checksum.is_valid:
        return ()
    if (error := diagnose_bad_checksum(file)).code != MEMBER_DATABASE:
        raise error
    return (_WITHOUT_WAL,)


def _scan(file: BinaryIO, meta: Meta, progress: Progress) -> AnalyzedDatabase:
    if os.fstat(file.fileno()).st_size < meta.size:
        raise DamagedDatabaseError
    # etcd does not count the space that it has preallocated after the last page.
    with map_file(file, meta.size) as data:
        scan, database = HistoryScan(data, KEYS), Database(data, meta)
        contents = summarize(database, keys=0)
        scope = SnapshotScope(
            id="", taken_at=time.time(), revision=contents.revision, size=meta.size
        )
        result = analyze_scans([scan], [scope], progress)
        alarms = read_alarms(database)
    keys, in_use = sum(row.keys for row in result.history), meta.size - scan.free_bytes
    return AnalyzedDatabase(
        result=replace(
            result, size=meta.size, in_use=in_use, keys=keys, leases=scan.leases
        ),
        history=History(
            oldest=contents.compact_revision or 1,
            revision=scope.revision,
            read_at=scope.taken_at,
            since=scope.taken_at,
            revision_since=scope.revision,
        ),
        members=len(contents.members),
        alarms=alarms,
        evidence=detect_kubernetes(Evidence(), scan.found.__contains__),
    )


def _read_meta(file: BinaryIO) -> Meta | None:
    return newest_meta(os.pread(file.fileno(), _META_BYTES, 0))


def _require_unchanged(file: BinaryIO, meta: Meta) -> None:
    """Raise after a commit. Until then, bbolt overwrites none of the pages in use."""
    if _read_meta(file) != meta:
        text = say("The database is in use, and changed while it was read.")
        raise PanelError(text, code=_IN_USE.code, advice=_ASK_MEMBER)


def _with_gaps(found: AnalyzedDatabase, *gaps: Gap) -> AnalyzedDatabase:
    return replace(found, result=replace(found.result, gaps=found.result.gaps + gaps))


def _damaged_error() -> BackendError:
    return BackendError(
        say("The database is damaged, or was not written by etcd."),
        code="snapshot_damaged",
        advice=say("Use another member's data, or a snapshot."),
    )
