"""The URLs of keys and prefixes, and the folders above them."""

import re
from dataclasses import dataclass

from django.urls import reverse

# Each link repeats its whole prefix, so the size of all grows with their square.
_MAX_CRUMBS = 20
SEPARATORS = ("/", ":", ".")


@dataclass(frozen=True, slots=True)
class Crumb:
    """One folder of a path, and the prefix that lists it."""

    name: str
    prefix: str


def breadcrumbs(path: str, separator: str | None = "/") -> list[Crumb]:
    """Split a key or prefix after each separator; the first crumb joins any excess.

    A separator of None is the first of SEPARATORS that the path has.
    """
    if separator is None:
        separator = next((each for each in SEPARATORS if each in path), "")
    found = re.finditer(re.escape(separator), path) if separator else ()
    ends = sorted({*(match.end() for match in found), len(path)} - {0})[-_MAX_CRUMBS:]
    starts = [0, *ends]
    return [Crumb(path[a:b], path[:b]) for a, b in zip(starts, ends, strict=False)]


def parent_prefix(path: str) -> str:
    """Return the folder above. A dot is too common in names to count as a separator."""
    separator = "/" if "/" in path else ":"
    return path[: path.rfind(separator, 0, len(path) - 1) + 1]


def prefix_url(name: str, prefix: str = "", **more: str | int) -> str:
    given = {"prefix": prefix, **more}
    query = {parameter: value for parameter, value in given.items() if value}
    return reverse("cluster_keys", args=[name], query=query)


def key_url(name: str, key: str) -> str:
    return reverse("cluster_keys_key", args=[name], query={"key": key})
