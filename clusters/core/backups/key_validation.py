"""Validate the requests to compare and restore single keys."""

from collections.abc import Iterator, Sequence

from clusters.core.backups.key_comparison import (
    MAX_CHOSEN_BYTES,
    MAX_CHOSEN_KEYS,
    ComparisonQuery,
    KeyState,
)
from clusters.core.backups.key_restore import KeySelection
from clusters.core.errors import Problem
from clusters.core.keyspace.encoding import key_from_text
from clusters.core.keyspace.limits import MAX_KEY_BYTES, MAX_REVISION
from clusters.core.text import say

OTHER_CLUSTER = "keys_of_other_cluster"


def query_problems(query: ComparisonQuery) -> Iterator[Problem]:
    yield from _key_problems(query.prefix, query.keys)
    yield from revision_problems(query.revision, minimum=0)
    if not set(query.states) <= set(KeyState):
        text = say("Choose from: {names}.", names=", ".join(KeyState))
        yield Problem(field="state", code="invalid_choice", text=text)
    if not 1 <= query.limit <= MAX_CHOSEN_KEYS:
        text = say("Use a limit from 1 to {count}.", count=MAX_CHOSEN_KEYS)
        yield Problem(field="limit", code="invalid", text=text)


def selection_problems(selection: KeySelection) -> Iterator[Problem]:
    yield from _key_problems(selection.prefix, selection.keys)
    if selection.keys and (selection.prefix or selection.changed):
        text = say("Choose either single keys or a prefix.")
        yield Problem(field="keys", code="invalid", text=text)


def revision_problems(revision: int, *, minimum: int) -> Iterator[Problem]:
    if not minimum <= revision <= MAX_REVISION:
        text = say("Give the revision that the comparison reported.")
        yield Problem(field="revision", code="invalid", text=text)


def other_cluster_warning(name: str) -> Problem:
    text = say("This snapshot was not taken of the cluster {name}.", name=name)
    return Problem(field="accept", code=OTHER_CLUSTER, text=text, can_accept=True)


def _key_problems(prefix: str, keys: Sequence[str]) -> Iterator[Problem]:
    if len(key_from_text(prefix)) > MAX_KEY_BYTES:
        text = say("A prefix can have at most {count} bytes.", count=MAX_KEY_BYTES)
        yield Problem(field="prefix", code="max_length", text=text)
    if not all(keys):
        yield Problem(field="keys", code="blank", text=say("A key cannot be empty."))
    size = sum(len(key_from_text(key)) for key in keys)
    if len(keys) > MAX_CHOSEN_KEYS or size > MAX_CHOSEN_BYTES:
        text = say(
            "Choose at most {count} keys, whose names total at most {size} KiB, or use "
            "a prefix.",
            count=MAX_CHOSEN_KEYS,
            size=MAX_CHOSEN_BYTES // 1024,
        )
        yield Problem(field="keys", code="max_length", text=text)
