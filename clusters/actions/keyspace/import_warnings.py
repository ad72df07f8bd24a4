"""The warnings of an import, a copy or a rename that follow from its staged keys."""

from collections.abc import Iterator
from dataclasses import replace

from clusters.backups.staged_keys import StagedKeys
from clusters.core.backups.key_import import OLD_KEYS_REMAIN, ImportOptions
from clusters.core.errors import Problem
from clusters.core.etcd.options import DEFAULT_MAX_REQUEST_BYTES
from clusters.core.keyspace.doubts import AMBIGUOUS, NO_FOLDERS, warning
from clusters.core.keyspace.encoding import key_to_text
from clusters.core.keyspace.import_formats import FileFormat, is_rounded
from clusters.core.quantities import format_bytes
from clusters.core.text import Text, quote, say, say_count
from clusters.models import Cluster

_SEPARATORS = (b"/", b":", b".")
# About what a transaction with one put has besides its key and value
_REQUEST_OVERHEAD = 32


def file_warnings(
    cluster: Cluster, keys: StagedKeys, options: ImportOptions, *, changed: int
) -> Iterator[Problem]:
    """`changed` counts the existing keys, whose values a misread file would destroy."""
    old, new = options.prefixes
    for doubt in keys.doubts:
        if doubt.code == AMBIGUOUS and changed:
            yield replace(doubt, is_advisory=False)
        elif doubt.code != NO_FOLDERS or old == new:  # a new prefix is their folder
            yield doubt
    before, after = keys.get_old_key(keys.last), keys.last
    had_separator = old.endswith(_SEPARATORS) if old else before[:1] not in _SEPARATORS
    if new and after != new and had_separator != new.endswith(_SEPARATORS):
        text = say(
            "The new prefix drops or adds a separator: {old} becomes {new}.",
            old=_quote_key(before),
            new=_quote_key(after),
        )
        yield warning("separator_differs", text, is_advisory=not changed)
    following = before.removeprefix(old)[:1]
    is_sibling = old and not had_separator and following not in (b"", *_SEPARATORS)
    if (
        old != new
        and is_sibling
        and any(keys.has_old_prefix(old + x) for x in _SEPARATORS)
    ):
        text = say(
            "The prefix also selects keys outside its folder: {old} becomes {new}.",
            old=_quote_key(before),
            new=_quote_key(after),
        )
        is_harmless = not (changed or options.rename)
        yield warning("separator_differs", text, is_advisory=is_harmless)
    limit = cluster.options.get("max_request_bytes") or DEFAULT_MAX_REQUEST_BYTES
    count, first = keys.find_larger(limit - _REQUEST_OVERHEAD)
    if count:
        text = say(
            "Keys larger than {limit}: {count}, such as {key}. Unless the cluster's "
            "max_request_bytes is higher, they are skipped and the operation fails.",
            limit=format_bytes(limit),
            count=count,
            key=_quote_key(first),
        )
        yield warning("keys_too_large", text, is_advisory=True)


def no_values_warnings(
    keys: StagedKeys, *, added: int, changed: int
) -> Iterator[Problem]:
    if changed and not keys.has_values():
        text = say(
            "Every value in the file is empty, as in an export with --keys-only. The "
            "import would erase the values of existing keys."
        )
        yield warning("empty_values", text)
    elif added and keys.format != FileFormat.COPY and not keys.has_values():
        text = say(
            "Every value in the file is empty, as in an export with --keys-only."
        )
        yield warning("empty_values", text, is_advisory=True)


def rename_warnings(*, changed: int, kept: int, remaining: int) -> Iterator[Problem]:
    if changed:
        text = say(
            "Existing keys with another value that the rename overwrites: {count}.",
            count=changed,
        )
        yield warning("keys_overwritten", text)
    if kept:
        text = say_count(
            remaining,
            "{count} old key will remain: it has a lease, or its new name is taken.",
            "{count} old keys will remain: they have a lease, or their new names are "
            "taken.",
        )
        yield warning(OLD_KEYS_REMAIN, text, is_advisory=True)
    elif remaining:
        text = say(
            "Old keys that will remain because they have a lease: {count}.",
            count=remaining,
        )
        yield warning(OLD_KEYS_REMAIN, text, is_advisory=True)


def explain_lease_loss(keys: StagedKeys, cluster_id: str) -> Text:
    """Return why a key that has a lease would be written without it."""
    if keys.cluster_id == cluster_id:
        return say("The lease has ended.")
    if keys.format != FileFormat.COPY and is_rounded(keys.cluster_id):
        return say(
            "The file's cluster and lease IDs seem to be rounded, as jq 1.6 does. "
            "Import the original dump."
        )
    if keys.cluster_id in {"", "0"}:
        return say("The file does not name the cluster that has the lease.")
    return say("The lease belongs to another cluster.")


def _quote_key(key: bytes) -> Text:
    return quote(key_to_text(key), 200)
