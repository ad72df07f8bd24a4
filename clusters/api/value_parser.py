"""The parser of a body that holds the value of a key, and so may exceed 1 MiB."""

import io
from collections.abc import Mapping
from typing import IO, Any

from django.utils.translation import gettext_lazy as _
from rest_framework import exceptions, parsers, status

from clusters.api.parsers import JsonParser
from clusters.core.keyspace.limits import MAX_VALUE_BODY_BYTES


class BodyTooLarge(exceptions.APIException):
    """The body exceeds MAX_VALUE_BODY_BYTES."""

    status_code = status.HTTP_413_REQUEST_ENTITY_TOO_LARGE
    default_code = "body_too_large"
    default_detail = _("The request body is larger than 8 MiB.")


class ValueParser(parsers.BaseParser):
    """Not a subclass of JSONParser, to which DRF applies Django's limit."""

    media_type = JsonParser.media_type

    def parse(
        self,
        stream: IO[Any],
        media_type: str | None = None,
        parser_context: Mapping[str, Any] | None = None,
    ) -> Any:
        body = stream.read(MAX_VALUE_BODY_BYTES + 1)
        if len(body) > MAX_VALUE_BODY_BYTES:
            raise BodyTooLarge
        return JsonParser().parse(io.BytesIO(body), media_type, parser_context)
