"""The warnings of an import, a copy or a rename that follow from its staged keys."""

from collections.abc import Iterator
from dataclasses import replace

from clusters.backups.staged_keys import StagedKeys
from clusters.core.backups.import_plan import PlanCounts
from clusters.core.backups.key_import import OLD_KEYS_REMAIN, ImportOptions
from clusters.core.errors import Problem
from clusters.core.etcd.options import DEFAULT_MAX_REQUEST_BYTES
from clusters.core.keyspace.doubts import AMBIGUOUS, NO_FOLDERS, warning
from clusters.core.keyspace.encoding import key_to_text
from clusters.core.keyspace.import_formats import is_rounded
from clusters.core.keyspace.limits import MAX_KEY_BYTES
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


def name_warnings(
    keys: StagedKeys, options: ImportOptions, *, changed: int
) -> Iterator[Problem]:
    """Yield the warnings about names that the user may not have meant."""
    old, new = options.prefixes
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
    if after == new != old and new.endswith(_SEPARATORS) and not had_separator:
        text = say(
            "The new name ends with a separator, so the key is named just {new}. To "
            "put it into that folder, give its whole name, such as {meant}.",
            new=_quote_key(new),
            meant=_quote_key(new + before.rpartition(new[-1:])[2]),
        )
        yield warning("separator_differs", text, is_advisory=not changed)
    if old and options.new_prefix == "" and not options.remove_prefix:
        text = say(
            "An empty new prefix keeps the names. To write the keys without their "
            "prefix, remove it (remove_prefix)."
        )
        yield warning("prefix_kept", text, is_advisory=not changed)
    count, first = keys.find_longer(MAX_KEY_BYTES)
    if count:
        text = say(
            "Keys whose name is longer than {limit} bytes: {count}, such as {key}. The "
            "panel lists such a key, but cannot open, edit or delete it singly.",
            limit=MAX_KEY_BYTES,
            count=count,
            key=_quote_key(first),
        )
        yield warning("keys_too_long", text, is_advisory=True)


def no_values_warnings(
    keys: StagedKeys, *, added: int, changed: int
) -> Iterator[Problem]:
    if changed and not keys.has_values():
        text = say(
            "Every value in the file is empty, as in an export with --keys-only. The "
            "import would erase the values of existing keys."
        )
        yield warning("empty_values", text)
    elif added and not keys.is_copy and not keys.has_values():
        text = say(
            "Every value in the file is empty, as in an export with --keys-only."
        )
        yield warning("empty_values", text, is_advisory=True)


def rename_warnings(plan: PlanCounts, remaining: int) -> Iterator[Problem]:
    if plan.overwritten:
        text = say(
            "Existing keys with another value that the rename overwrites: {count}.",
            count=plan.overwritten,
        )
        yield warning("keys_overwritten", text)
    if plan.newer:
        text = say(
            "Old keys that will remain, some because they were written after the "
            "given revision: {count}.",
            count=remaining,
        )
        yield warning(OLD_KEYS_REMAIN, text, is_advisory=True)
    elif plan.kept or (remaining and plan.leased_targets):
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
    if not keys.is_copy and is_rounded(keys.cluster_id):
        return say(
            "The file's cluster and lease IDs seem to be rounded, as jq 1.6 does. "
            "Import the original dump."
        )
    if keys.cluster_id in {"", "0"}:
        return say("The file does not name the cluster that has the lease.")
    return say("The lease belongs to another cluster.")


def _quote_key(key: bytes) -> Text:
    return quote(key_to_text(key), 200)
