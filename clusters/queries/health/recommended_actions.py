"""The recommended next action of a cluster, as the interfaces show it."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, kw_only=True, slots=True)
class RequestView:
    """A panel action as a REST request below /api/v1, and as a command line."""

    method: str
    path: str
    body: Mapping[str, Any]
    command: str
    warnings: tuple[str, ...]
    advisory: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True, slots=True)
class RecommendedActionView:
    """The next step, with `words` as a short phrase in the active language.

    `offer` tells a page which button or link to show. `operation` is the one to watch
    or retry, and `member` the member concerned. A panel action has a `request`, and
    `commands` run on `host`. `fallback` is the offer if the member does not return.
    If the step resolves a finding, it has its code and the kind of its first `remedy`.
    """

    offer: str
    words: str
    does: str = ""
    commands: tuple[str, ...] = ()
    member: str = ""
    operation: str = ""
    quota: int | None = None
    fallback: str = ""
    host: str = ""
    request: RequestView | None = None
    fallback_words: str = ""
    fallback_request: RequestView | None = None
    finding: str = ""
    remedy: str = ""
