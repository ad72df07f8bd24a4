"""Limit every HTTP response in the sending process, including those of plugins."""

from typing import Any

from requests import Response, Session
from requests.adapters import HTTPAdapter


def limit_responses(max_bytes: int) -> list[Response]:
    """Follow no redirect, and cut bodies short. Return the list of future responses."""
    responses: list[Response] = []
    send = HTTPAdapter.send

    def send_limited(adapter: HTTPAdapter, *args: Any, **kwargs: Any) -> Response:
        response = send(adapter, *args, **kwargs)
        body = response.raw.read(max_bytes, decode_content=True) if max_bytes else b""
        response.close()
        response._content = body  # noqa: SLF001 (requests has no size limit)
        responses.append(response)
        return response

    HTTPAdapter.send = send_limited  # type: ignore[method-assign,assignment]
    Session.get_redirect_target = lambda *_: None  # type: ignore[method-assign]
    return responses
