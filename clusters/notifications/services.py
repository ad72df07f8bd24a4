"""Send messages through Apprise. This runs only in the sending process."""

import html
import logging
import smtplib
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from http import HTTPStatus

from apprise import NotifyBase, NotifyFormat, NotifyType
from requests import Response

from clusters.core.errors import PanelError
from clusters.core.notifications.message import (
    SendResult,
    ServiceMessage,
    break_markup,
)
from clusters.core.text import say
from clusters.notifications.apprise_urls import load_plugin
from clusters.notifications.failures import (
    NOT_ACCEPTED,
    describe_exception,
    describe_response,
)
from clusters.notifications.transport import limit_responses, record_accepted_mail

_MAX_RESPONSE_BYTES = 1024**2
_WITHOUT_MARKUP = ("mailto:", "mailtos:", "ntfy:", "ntfys:", "pagerduty:")
_SOME_REFUSED = say(
    "Some recipients were refused; the others got the message. Check the recipients in "
    "the channel's URL."
)


class _LoggedExceptions(logging.Handler):
    """Collects the network errors that plugins catch, and only log."""

    def __init__(self) -> None:
        super().__init__()
        self.seen: list[BaseException] = []

    def emit(self, record: logging.LogRecord) -> None:  # noqa: ARG002
        if isinstance(error := sys.exception(), OSError | PanelError):
            self.seen.append(error)


def prepare(url: str, messages: Sequence[ServiceMessage]) -> Callable[[], SendResult]:
    """Load the plugins, and return the function that sends the messages in order."""
    return partial(_send_all, url, [(_load(url, each), each) for each in messages])


def _notify(url: str, plugin: NotifyBase, message: ServiceMessage) -> bool:
    """Send the message as plain text."""
    title, text, text_format = message.title, message.text, NotifyFormat.TEXT
    if not url.startswith(_WITHOUT_MARKUP):
        title, text = break_markup(title), break_markup(text)
    if url.startswith(("tgram:", "telegram:")):
        # This plugin passes plain text on as HTML, without escaping it.
        title, text = html.escape(title), html.escape(text).replace("\n", "<br>")
        text_format = NotifyFormat.HTML
    return plugin.notify(
        title=title,
        body=text,
        notify_type=NotifyType(message.type),
        body_format=text_format,
    )


def _load(url: str, message: ServiceMessage) -> NotifyBase:
    if not message.incident_key:
        return load_plugin(url)
    # By default the plugin opens a new incident for every message.
    action = "resolve" if message.type == NotifyType.SUCCESS else "trigger"
    plugin = load_plugin(
        url, action=action, dedup=message.incident_key, click=message.link
    )
    # The summary may be cut short.
    plugin.details["message"] = message.text  # type: ignore[attr-defined]
    return plugin


def _send_all(
    url: str, messages: Sequence[tuple[NotifyBase, ServiceMessage]]
) -> SendResult:
    responses = limit_responses(_MAX_RESPONSE_BYTES)
    mails = record_accepted_mail()
    exceptions = _LoggedExceptions()
    logger = logging.getLogger("apprise")
    logger.setLevel(logging.DEBUG)
    logger.addHandler(exceptions)
    for plugin, message in messages:
        responses.clear()
        exceptions.seen.clear()
        reached = _record_reached_recipients(plugin)
        is_sent = _notify(url, plugin, message)
        if responses and (code := _error_code(responses[-1])):
            return SendResult(
                say("The service answered with error code {status}.", status=code)
            )
        if is_sent:
            continue
        if (reached or mails) and not _is_temporary(responses, exceptions.seen):
            return SendResult(_SOME_REFUSED, is_partial=True)
        return _describe_failure(responses, exceptions.seen)
    return SendResult()


def _record_reached_recipients(plugin: NotifyBase) -> list[object]:
    """Return a list that grows with each recipient who gets the message."""
    reached: list[object] = []

    def mark_delivered(key: object, *, per_message: bool = False) -> None:
        if not per_message:  # which plugins use for an icon
            reached.append(key)

    plugin.mark_delivered = mark_delivered  # type: ignore[method-assign,assignment]
    return reached


def _is_temporary(
    responses: Sequence[Response], exceptions: Sequence[BaseException]
) -> bool:
    """Return whether a retry may reach the recipients that this attempt did not."""
    return any(
        each.status_code == HTTPStatus.TOO_MANY_REQUESTS
        or each.status_code >= HTTPStatus.INTERNAL_SERVER_ERROR
        for each in responses
    ) or not all(isinstance(e, smtplib.SMTPRecipientsRefused) for e in exceptions)


def _error_code(response: Response) -> int:
    """Return the error that DingTalk and WeCom send with HTTP 200; Apprise omits it."""
    with suppress(ValueError, TypeError, KeyError):
        return int(response.json()["errcode"])
    return 0


def _describe_failure(
    responses: Sequence[Response], exceptions: Sequence[BaseException]
) -> SendResult:
    results = [*map(describe_response, responses), *map(describe_exception, exceptions)]
    return next((each for each in results if each.error), SendResult(NOT_ACCEPTED))
