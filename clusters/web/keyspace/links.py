"""The URLs of keys and prefixes, and the folders above them."""

import re
from dataclasses import dataclass

from django.urls import reverse

_SEGMENT = re.compile(r"[^/]*/|[^/]+")
# Each link repeats its whole prefix, so the size of all grows with their square.
_MAX_CRUMBS = 20


@dataclass(frozen=True, slots=True)
class Crumb:
    """One folder of a path, and the prefix that lists it."""

    name: str
    prefix: str


def breadcrumbs(path: str) -> list[Crumb]:
    """Split a key or prefix after each slash; the first crumb joins any excess."""
    ends = [match.end() for match in _SEGMENT.finditer(path)][-_MAX_CRUMBS:]
    starts = [0, *ends]
    return [Crumb(path[a:b], path[:b]) for a, b in zip(starts, ends, strict=False)]


def parent_prefix(path: str) -> str:
    return path[: path.rfind("/", 0, len(path) - 1) + 1]


def prefix_url(name: str, prefix: str = "", **more: str | int) -> str:
    given = {"prefix": prefix, **more}
    query = {parameter: value for parameter, value in given.items() if value}
    return reverse("cluster_keys", args=[name], query=query)


def key_url(name: str, key: str) -> str:
    return reverse("cluster_keys_key", args=[name], query={"key": key})
