"""Reject curly quotes, which YAML reads as part of a value.

They stop an import only in an etcd service's settings or a top-level key; labels and
other services may legitimately contain them.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from clusters.core.compose.keys import HANDLED_KEYS
from clusters.core.compose.notes import ImportNotes
from clusters.core.compose.services import ServiceKind, classify_service
from clusters.core.compose.structure import read_services
from clusters.queries.compose.yaml_guard import (
    CURLY_QUOTES,
    CurlyQuotedValue,
    raise_compose_error,
)


def reject_curly_quotes(
    document: Mapping[str, Any],
    curly_quoted: Sequence[CurlyQuotedValue],
    repository: str,
) -> None:
    """Raise SpecError for the first such value in etcd services or top-level keys."""
    if not curly_quoted:
        return
    used = {*document, *_etcd_service_strings(document, repository)}
    for quoted in curly_quoted:
        if quoted.value in used:
            raise_compose_error("compose_not_yaml", quoted.reason)


def _etcd_service_strings(
    document: Mapping[str, Any], repository: str
) -> Iterator[str]:
    for name, body in read_services(document, ImportNotes()).items():
        # Strip the quotes first, since they may be in the image name.
        if (
            classify_service(name, _strip_curly_quotes(body), repository)
            != ServiceKind.OTHER
        ):
            yield name
            used_keys = HANDLED_KEYS - {"labels"}  # labels do not configure etcd
            yield from _strings(
                {k: value for k, value in body.items() if k in used_keys}
            )


def _strings(value: object) -> Iterator[str]:
    match value:
        case str():
            yield value
        case Mapping():
            for key, inner in value.items():
                yield str(key)
                yield from _strings(inner)
        case list():
            for inner in value:
                yield from _strings(inner)
        case _:
            return


def _strip_curly_quotes(value: Any) -> Any:
    match value:
        case str():
            return value.strip(CURLY_QUOTES)
        case Mapping():
            return {
                str(k).strip(CURLY_QUOTES): _strip_curly_quotes(inner)
                for k, inner in value.items()
            }
        case list():
            return [_strip_curly_quotes(inner) for inner in value]
        case _:
            return value
