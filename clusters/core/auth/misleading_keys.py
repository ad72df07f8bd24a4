"""Warnings about a permission whose keys are probably not the ones that were meant."""

from collections.abc import Collection, Iterable, Iterator

from clusters.core.auth.clients import warning
from clusters.core.auth.descriptions import describe_keys
from clusters.core.auth.permissions import KeyRange, Permission, Scope, format_key
from clusters.core.errors import Problem
from clusters.core.text import NOTHING, Text, join_sentences, say

_MAX_NAMED = 3
_QUOTES = "\"'`“”‘’"  # noqa: RUF001 (as word processors write them)


def key_warnings(
    granted: Iterable[Permission], folders: Collection[bytes]
) -> Iterator[Problem]:
    """Yield one warning of each kind. `folders` do not exist, but have keys below."""
    ranges = [permission.keys for permission in granted]
    found = {
        "key_has_whitespace": map(_describe_padding, ranges),
        "literal_asterisk": map(_describe_asterisk, ranges),
        "folder_without_prefix": (_describe_folder(keys, folders) for keys in ranges),
    }
    for code, texts in found.items():
        if named := list(filter(None, texts))[:_MAX_NAMED]:
            yield warning(code, join_sentences(*named))


def _describe_padding(keys: KeyRange) -> Text:
    end = keys.end if keys.scope == Scope.RANGE else b""
    key, trimmed_end = _trim(keys.key), _trim(end)
    if (key, trimmed_end) == (keys.key, end):
        return NOTHING
    text = say(
        "Spaces, quotes and invisible characters count, and {keys} has one at an end.",
        keys=describe_keys(keys),
    )
    meant = KeyRange(key, trimmed_end or keys.end)
    if keys.scope == Scope.PREFIX:
        meant = KeyRange.of_prefix(key)
    return join_sentences(text, _suggest(meant) if key else NOTHING)


def _trim(key: bytes) -> bytes:
    """Remove what pasting adds. Binary keys stay as they are."""
    try:
        text = key.decode()
    except UnicodeDecodeError:
        return key
    padding = {
        char
        for char in text
        if char.isspace()
        or char in _QUOTES
        or not (char.isascii() or char.isprintable())
    }
    return text.strip("".join(padding)).encode()


def _describe_asterisk(keys: KeyRange) -> Text:
    # The end of a prefix is computed, and may be an asterisk by chance.
    key = keys.key if b"*" in keys.key or keys.scope != Scope.RANGE else keys.end
    stem, asterisk, _rest = key.partition(b"*")
    if not asterisk:
        return NOTHING
    text = say(
        "etcd has no wildcards, so the * in {key} matches only an asterisk.",
        key=format_key(key),
    )
    if stem := _trim(stem):
        return join_sentences(text, _suggest(KeyRange.of_prefix(stem)))
    return join_sentences(text, say("For all keys, grant the empty prefix."))


def _describe_folder(keys: KeyRange, folders: Collection[bytes]) -> Text:
    key = _trim(keys.key)
    is_folder = key.endswith(b"/") or keys.key in folders
    if keys.scope != Scope.KEY or not is_folder or b"*" in key:
        return NOTHING
    text = say(
        "This permission is for the one key {key}, and not for the keys under it.",
        key=format_key(keys.key),
    )
    folder = key.removesuffix(b"/") + b"/"
    return join_sentences(text, _suggest(KeyRange.of_prefix(folder)))


def _suggest(keys: KeyRange) -> Text:
    return say("You probably mean {keys}.", keys=describe_keys(keys))
