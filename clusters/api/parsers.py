"""JSON request body parser."""

import io
import re
from collections.abc import Mapping
from typing import IO, Any

from django.utils.translation import gettext_lazy as _
from rest_framework import exceptions, parsers

# Each takes up to 40 times as much memory as its brackets.
MAX_CONTAINERS = 10_000
_STRING = re.compile(r'"(?:[^"\\]++|\\.)*+"?', re.DOTALL)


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
        if _has_too_many_containers(body.decode(encoding, errors="replace")):
            raise exceptions.ParseError(
                _("The JSON is nested too deeply, or has too many lists and objects.")
            )
        try:
            return super().parse(io.BytesIO(body), media_type, parser_context)
        except RecursionError as error:
            raise exceptions.ParseError(_("The JSON is nested too deeply.")) from error


def _has_too_many_containers(text: str) -> bool:
    def is_over(part: str) -> bool:
        return part.count("[") + part.count("{") > MAX_CONTAINERS

    return is_over(text) and is_over(_STRING.sub("", text))
