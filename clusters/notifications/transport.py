"""Patch the HTTP and SMTP clients of the sending process, which plugins also use."""

from smtplib import SMTP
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


def record_accepted_mail() -> list[object]:
    """Return a list that grows with each mail that any recipient accepts.

    Apprise reports a mail as failed even if only a `cc` address was refused.
    """
    accepted: list[object] = []
    sendmail = SMTP.sendmail

    def send_recorded(smtp: SMTP, *args: Any, **kwargs: Any) -> Any:
        refused = sendmail(smtp, *args, **kwargs)
        accepted.append(refused)
        return refused

    SMTP.sendmail = send_recorded  # type: ignore[method-assign,assignment]
    return accepted
