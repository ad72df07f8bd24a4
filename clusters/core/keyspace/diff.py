"""Compare two versions of a value line by line."""

import difflib
import re
from functools import partial
from itertools import islice, takewhile

from clusters.core.keyspace.formats import ValueFormat, format_value
from clusters.core.keyspace.results import KeyDiff, KeyValue

# difflib's time grows with the square of the number of lines.
MAX_COMPARED_LINES = 2000
_CONTEXT_LINES = 3
_LINE_NUMBER = re.compile(r"(?<=[-+])\d+")


def diff_values(old: KeyValue, new: KeyValue, wanted: str = "") -> KeyDiff:
    """Compare in the wanted format if it applies to both, or else in the best one."""
    first, second = format_value(old.value, wanted), format_value(new.value, wanted)
    if first.format != second.format:
        is_text = all(ValueFormat.TEXT in each.formats for each in (first, second))
        return diff_values(old, new, ValueFormat.TEXT if is_text else ValueFormat.HEX)
    differs_in_layout = first.text == second.text and old.value != new.value
    if differs_in_layout and first.format in {ValueFormat.JSON, ValueFormat.YAML}:
        return diff_values(old, new, ValueFormat.TEXT)
    lines, is_partial = _diff_lines(first.text.split("\n"), second.text.split("\n"))
    return KeyDiff(
        key=new.key,
        old_revision=old.mod_revision,
        new_revision=new.mod_revision,
        format=first.format.value,
        lines=lines,
        is_truncated=is_partial or first.is_truncated or second.is_truncated,
    )


def _diff_lines(old: list[str], new: list[str]) -> tuple[tuple[str, ...], bool]:
    """Return the diff without its file header, and whether lines were left out."""
    skipped = _count_skippable(old, new)
    old, new = old[skipped:], new[skipped:]
    if tail := _count_skippable(old[::-1], new[::-1]):
        old, new = old[:-tail], new[:-tail]
    diff = difflib.unified_diff(
        old[:MAX_COMPARED_LINES],
        new[:MAX_COMPARED_LINES],
        n=_CONTEXT_LINES,
        lineterm="",
    )
    renumber = partial(_LINE_NUMBER.sub, lambda match: str(int(match[0]) + skipped))
    lines = (renumber(x) if x.startswith("@") else x for x in islice(diff, 2, None))
    return tuple(lines), max(len(old), len(new)) > MAX_COMPARED_LINES


def _count_skippable(old: list[str], new: list[str]) -> int:
    """Count the equal lines at the start that are not needed as context."""
    equal = takewhile(lambda pair: pair[0] == pair[1], zip(old, new, strict=False))
    return max(sum(1 for _ in equal) - _CONTEXT_LINES, 0)
