"""Read the value of a key and its earlier versions."""

import time
from dataclasses import replace
from typing import Any

from clusters.core.errors import BackendError
from clusters.core.keyspace import errors
from clusters.core.keyspace.encoding import key_to_text
from clusters.core.keyspace.leases import lease_to_text
from clusters.core.keyspace.limits import HISTORY_PAGE_SIZE, PREVIEW_BYTES
from clusters.core.keyspace.results import KeyHistory, KeyValue
from clusters.etcd.keyspace.session import KeySession
from clusters.etcd.keyspace.tree import PAGE_SECONDS


def read_value(session: KeySession, key: bytes, revision: int) -> KeyValue:
    """Return the key at a revision; 0 is the current one."""
    kv, revision = _read(session, key, revision)
    value = to_value(kv, revision, kv.value)
    ttl = session.lease(kv.lease).TTL if kv.lease else -1
    return value if ttl < 0 else replace(value, lease_ttl=ttl)


def read_history(session: KeySession, key: bytes, revision: int) -> KeyHistory:
    """Return the versions up to a revision, reading each just before the next one."""
    deadline = time.monotonic() + PAGE_SECONDS
    versions: list[KeyValue] = []
    history = KeyHistory(key=key_to_text(key), versions=())
    while True:
        try:
            kv, revision = _read(session, key, revision)
        except BackendError as error:
            if error.code != errors.REVISION_COMPACTED:
                raise
            return replace(history, versions=tuple(versions), is_compacted=True)
        versions.append(to_value(kv, revision, kv.value[:PREVIEW_BYTES]))
        revision = kv.mod_revision - 1 if kv.version > 1 else 0
        is_full = len(versions) == HISTORY_PAGE_SIZE or time.monotonic() > deadline
        if is_full or not revision:
            return replace(history, versions=tuple(versions), next_revision=revision)


def find_deletion(session: KeySession, key: bytes) -> int:
    """Return the revision that deleted an absent key; 0 if none is found.

    A watch of the history would delay other clients. The steps back grow instead, so
    they can miss a key that existed for less than a tenth of the time since.
    """
    deadline = time.monotonic() + PAGE_SECONDS
    absent, step, is_growing = session.revision, 1, True
    while step and time.monotonic() < deadline:
        count = _count(session, key, absent - step)
        if count and step == 1:
            return absent
        if count == 0:
            absent -= step
            step = max((session.revision - absent) // 10, 1) if is_growing else step
        else:
            step, is_growing = step // 2, False
    return 0


def _count(session: KeySession, key: bytes, revision: int) -> int | None:
    """Return 1 if the key existed, or None before the start of the history."""
    try:
        found = revision > 0 and session.range(key, revision=revision, count_only=True)
    except BackendError as error:
        if error.code != errors.REVISION_COMPACTED:
            raise
        return None
    return found.count if found else None


def _read(session: KeySession, key: bytes, revision: int) -> tuple[Any, int]:
    response = session.range(key, revision=revision)
    if not response.kvs:
        raise errors.no_such_key_error(key, revision)
    return response.kvs[0], revision or response.header.revision


def to_value(kv: Any, revision: int, value: bytes) -> KeyValue:
    return KeyValue(
        key=key_to_text(kv.key),
        value=value,
        size=len(kv.value),
        revision=revision,
        create_revision=kv.create_revision,
        mod_revision=kv.mod_revision,
        version=kv.version,
        lease=lease_to_text(kv.lease),
    )
