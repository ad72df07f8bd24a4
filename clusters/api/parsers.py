"""JSON request body parser."""

import io
import json
import re
from collections.abc import Mapping
from typing import IO, Any

from django.utils.translation import gettext_lazy as _
from rest_framework import exceptions, parsers

# Each takes up to 40 times as much memory as its brackets.
MAX_CONTAINERS = 10_000
_STRING = re.compile(r'"(?:[^"\\]++|\\.)*+"?', re.DOTALL)


class RepeatedKeys(dict[str, Any]):
    """A JSON object that has a key twice. `pairs` keeps the earlier values too."""

    def __init__(self, pairs: list[tuple[str, Any]]) -> None:
        super().__init__(pairs)
        self.pairs = pairs


class JsonParser(parsers.JSONParser):
    """JSON parser that refuses excessive nesting, and too many lists and objects."""

    def parse(
        self,
        stream: IO[Any],
        media_type: str | None = None,
        parser_context: Mapping[str, Any] | None = None,
    ) -> Any:
        body = stream.read()
        encoding = (parser_context or {}).get("encoding", "utf-8")
        text = body.decode(encoding, errors="replace")
        if _has_too_many_containers(text):
            raise exceptions.ParseError(
                _("The JSON is nested too deeply, or has too many lists and objects.")
            )
        try:
            data: Any = super().parse(io.BytesIO(body), media_type, parser_context)
            if isinstance(data, dict) and "options" in data:
                # DRF has no hook for repeated keys, which only etcd options refuse.
                del data  # or both results would be in memory at once
                decoder = json.JSONDecoder(object_pairs_hook=_build_object)
                data = decoder.raw_decode(text.lstrip())[0]
        except RecursionError as error:
            raise exceptions.ParseError(_("The JSON is nested too deeply.")) from error
        return data


def _build_object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    found = dict(pairs)
    return found if len(found) == len(pairs) else RepeatedKeys(pairs)


def all_pairs(data: Mapping[str, Any]) -> list[tuple[str, Any]]:
    return data.pairs if isinstance(data, RepeatedKeys) else list(data.items())


def _has_too_many_containers(text: str) -> bool:
    def is_over(part: str) -> bool:
        return part.count("[") + part.count("{") > MAX_CONTAINERS

    return is_over(text) and is_over(_STRING.sub("", text))
