"""Take a snapshot from the volumes of stopped members.

Every acknowledged write is in the WAL of a majority, so the most advanced member of any
majority has all of them. Its volume is only read; etcd runs on a copy.
"""

import hashlib
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import BinaryIO

from clusters.backups.point_in_time import read_users
from clusters.core.backups.manifest import (
    DataComparison,
    Manifest,
    SnapshotReason,
    build_create_body,
)
from clusters.core.errors import BackendError, Unavailable
from clusters.core.etcd.ids import as_hex_or_empty
from clusters.core.etcd.topology import quorum
from clusters.core.spec import MemberSpec
from clusters.core.text import say
from clusters.disk import translate_os_errors
from clusters.drivers.base import OfflineDatabase, OfflineSnapshotSpec
from clusters.drivers.restore_support import (
    DATA_DAMAGED,
    data_damaged_error,
    restore_stopped_error,
)
from clusters.engine.backups.etcdutl import ensure_image
from clusters.engine.backups.final_expiry import find_expiry
from clusters.engine.health.divergence import find_divergent_members
from clusters.engine.job import Job
from clusters.etcd_files.bbolt import DamagedDatabaseError, map_file, newest_meta
from clusters.etcd_files.contents import read_contents
from clusters.etcd_files.wal import Position
from clusters.models import Cluster

NOTHING_LEFT = "nothing_left"
_CHUNK_BYTES = 1024**2


@dataclass(frozen=True, slots=True)
class _Source:
    """A member whose WAL is readable."""

    member: MemberSpec
    volume: OfflineSnapshotSpec
    position: Position


def save_most_advanced(
    job: Job,
    members: Sequence[MemberSpec],
    reason: SnapshotReason,
    earlier: Manifest | None = None,
    *,
    split_side: bool = False,
) -> Manifest:
    """Save the data of the member with the most up-to-date log; `job.spec` names the
    volumes. A member is passed over only if its data is damaged, or if the others have
    every acknowledged write too. An `earlier` snapshot with the same revision, users
    and roles is returned instead of a new one, with the volumes' `has_quorum`."""
    cluster = Cluster.objects.get(name=job.spec.name)
    divergent = find_divergent_members(cluster)
    with ThreadPoolExecutor() as threads:
        found = threads.map(partial(_read_source, job), members)
    sources = sorted(
        filter(None, found),
        key=lambda source: (source.position, source.member.name not in divergent),
        reverse=True,
    )
    majority = quorum(len(job.spec.voters))
    if sum(source.member.name not in divergent for source in sources) >= majority:
        sources.sort(key=lambda source: source.member.name in divergent)
    while sources:
        has_majority = len(sources) >= majority
        best = sources.pop(0)
        manifest = _build_manifest(job, cluster, best, reason)
        manifest = replace(manifest, has_quorum=has_majority, split_side=split_side)
        try:
            return _save(job, best, manifest, earlier)
        except Unavailable:
            raise
        except BackendError as error:
            has_equal = any(other.position == best.position for other in sources)
            if error.code != DATA_DAMAGED and not has_equal and len(sources) < majority:
                raise
    raise BackendError(
        say("No member of {name} has readable data.", name=cluster.name),
        code=NOTHING_LEFT,
        advice=say("Restore a snapshot instead."),
    )


def _read_source(job: Job, member: MemberSpec) -> _Source | None:
    spec, driver = job.spec, job.backends.drivers[member.host]
    observed = driver.find_volume(spec.volume(member))
    if observed is None or not job.owns(observed):
        return None
    image = job.images.get(member.host) or ensure_image(
        job, member.host, spec.version, spec.image
    )
    volume = OfflineSnapshotSpec(
        volume=observed.name, labels=job.labels, version=spec.version, image=image
    )
    try:
        position = None if observed.read_error else driver.wal_position(volume)
    except BackendError as error:
        if error.code != DATA_DAMAGED:
            raise
        return None
    return _Source(member, volume, position) if position else None


def _save(
    job: Job, source: _Source, manifest: Manifest, earlier: Manifest | None
) -> Manifest:
    catalog, driver = job.backends.catalog, job.backends.drivers[source.member.host]
    # The snapshot folder deletes partial files that a killed worker leaves behind.
    # The key still has revision 0, so it is not that of the finished snapshot.
    scratch = catalog.folder.data(manifest.key).with_suffix(".db.part")
    with translate_os_errors(scratch.parent):
        scratch.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    try:
        with (
            driver.rescued(source.volume, scratch, job.stop) as extracted,
            translate_os_errors(extracted.database),
            extracted.database.open("rb") as file,
        ):
            manifest = _with_contents(manifest, extracted)
            if (
                earlier
                and earlier.revision == manifest.revision
                and _has_same_users(
                    catalog.folder.data(earlier.key), extracted.database
                )
            ):
                return replace(earlier, has_quorum=manifest.has_quorum)
            return catalog.save(manifest, stream_as_snapshot(job, file), job.guard)
    finally:
        scratch.unlink(missing_ok=True)


def _has_same_users(snapshot: Path, database: Path) -> bool:
    """A change of users or roles has no revision."""
    try:
        return _read_users(snapshot) == _read_users(database)
    except OSError:  # such as a snapshot that only a destination has
        return False


def _read_users(path: Path) -> Mapping[bytes, object]:
    with (
        path.open("rb") as file,
        map_file(file) as data,
        suppress(DamagedDatabaseError),
    ):
        return read_users(data)
    return {}


def _build_manifest(
    job: Job, cluster: Cluster, source: _Source, reason: SnapshotReason
) -> Manifest:
    """Build the manifest, except for the fields read from the database."""
    spec, name = job.spec, source.member.name
    members = {voter.name: DataComparison.UNKNOWN.value for voter in spec.voters}
    return Manifest(
        cluster=cluster.name,
        cluster_uuid=str(cluster.pk),
        cluster_id=cluster.etcd_id if cluster.token == spec.token else "",
        taken_at=datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
        revision=0,
        compact_revision=0,
        hash_kv=0,
        keys=0,
        members=members | {name: DataComparison.SAME.value},
        has_quorum=False,
        member=name,
        member_id=as_hex_or_empty(spec.member_id(source.member)),
        raft_term=source.position.term,
        etcd_version=spec.version,
        authentication=False,
        create=build_create_body(spec),
        ports=[[voter.client_port, voter.peer_port] for voter in spec.voters],
        operation=job.operation,
        reason=reason,
        expires_at=find_expiry(job),
    )


def _with_contents(manifest: Manifest, extracted: OfflineDatabase) -> Manifest:
    try:
        contents = extracted.contents or read_contents(extracted.database)
    except DamagedDatabaseError as error:
        raise data_damaged_error(say("its database has an invalid page.")) from error
    return replace(
        manifest,
        revision=contents.revision,
        compact_revision=contents.compact_revision,
        keys=contents.keys,
        authentication=contents.authentication,
    )


def stream_as_snapshot(job: Job, database: BinaryIO) -> Iterator[bytes]:
    """Yield etcd's snapshot format: the used pages, then their SHA-256."""
    digest, current = hashlib.sha256(), 0
    with map_file(database) as data:
        meta = newest_meta(data)
        total = meta.size if meta else len(data)
    database.seek(0)
    while chunk := database.read(min(_CHUNK_BYTES, total - current)):
        if job.stop():
            raise restore_stopped_error()
        digest.update(chunk)
        yield chunk
        current += len(chunk)
        job.progress({"current": current, "total": total, "unit": "bytes"})
    yield digest.digest()
