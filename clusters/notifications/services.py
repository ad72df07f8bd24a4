"""Send messages through Apprise. This runs only in the sending process."""

import html
import logging
import smtplib
import sys
import time
from collections.abc import Callable, Sequence, Sized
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
from clusters.core.text import NOTHING, Text, join_sentences, say
from clusters.notifications import incidents
from clusters.notifications.apprise_urls import load_plugin
from clusters.notifications.failures import (
    NOT_ACCEPTED,
    describe_exception,
    describe_response,
)
from clusters.notifications.transport import limit_responses, record_accepted_mail

# Services process events asynchronously, and ignore a resolution that comes first.
TEST_INCIDENT_SECONDS = 2.0

_MAX_RESPONSE_BYTES = 1024**2
_WITHOUT_MARKUP = ("mailto:", "mailtos:", "ntfy:", "ntfys:", "pagerduty:")
_SOME_REFUSED = say(
    "Some recipients were refused; the others got the message. Check the recipients in "
    "the channel's URL."
)
_NOTHING_SENT = say(
    "Nothing was sent. Check the recipients and options in the channel's URL."
)
_TEST_IS_OPEN = say("The test's incident is still open: close it at the service.")
_FEISHU_ADVICE = {
    11232: say("The bot is being throttled. The channel's URL needs no change."),
    19021: say(
        "The bot requires a signature, which the panel cannot send. Turn off signature "
        "verification in the bot's security settings."
    ),
}


class _LoggedExceptions(logging.Handler):
    """Collects the network errors that plugins catch, and only log."""

    def __init__(self) -> None:
        super().__init__()
        self.seen: list[BaseException] = []

    def emit(self, record: logging.LogRecord) -> None:  # noqa: ARG002
        if isinstance(error := sys.exception(), OSError | PanelError):
            self.seen.append(error)


def prepare(
    url: str, messages: Sequence[ServiceMessage], connections: Sized = ()
) -> Callable[[], SendResult]:
    """Load the plugins, and return the function that sends the messages in order.

    `connections` grows whenever the process connects or sends a datagram.
    """
    loaded = [
        (_load(url, each), each)
        for each in messages
        if not incidents.names_no_incident(url, each)
    ]
    return partial(_send_all, url, loaded, connections)


def _load(url: str, message: ServiceMessage) -> NotifyBase:
    if message.incident_key:
        return incidents.load_for_incident(url, message)
    return load_plugin(url)


def _send(url: str, plugin: NotifyBase, message: ServiceMessage) -> bool:
    notify = partial(_notify, url, plugin)
    if message.incident_key:
        return incidents.send_to_incident(url, plugin, message, notify)
    return notify(message)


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


class _Sender:
    """Sends messages to a URL, and judges each by the traffic that it caused."""

    def __init__(self, url: str, connections: Sized) -> None:
        self._url, self._connections = url, connections
        self._responses = limit_responses(_MAX_RESPONSE_BYTES)
        self._mails = record_accepted_mail()
        self._exceptions = _LoggedExceptions()
        logger = logging.getLogger("apprise")
        logger.setLevel(logging.DEBUG)
        logger.addHandler(self._exceptions)

    def send(self, plugin: NotifyBase, message: ServiceMessage) -> SendResult:
        responses, exceptions = self._responses, self._exceptions.seen
        responses.clear()
        exceptions.clear()
        reached, connected = _record_reached_recipients(plugin), len(self._connections)
        is_sent = _send(self._url, plugin, message)
        if responses and (refusal := _find_refusal(plugin, responses[-1])):
            return SendResult(refusal)
        if is_sent:
            has_traffic = responses or len(self._connections) > connected
            return SendResult() if has_traffic else SendResult(_NOTHING_SENT)
        if (reached or self._mails) and not _is_temporary(responses, exceptions):
            return SendResult(_SOME_REFUSED, is_partial=True)
        return _describe_failure(responses, exceptions)


def _send_all(
    url: str, messages: Sequence[tuple[NotifyBase, ServiceMessage]], connections: Sized
) -> SendResult:
    sender, outcome = _Sender(url, connections), SendResult()
    opened: set[str] = set()
    for plugin, message in messages:
        if ends_test := message.incident_key in opened:
            time.sleep(TEST_INCIDENT_SECONDS)
        result = sender.send(plugin, message)
        if result.is_partial:  # the other recipients need the remaining messages
            outcome = result
        elif result.error and ends_test:
            return result._replace(error=join_sentences(result.error, _TEST_IS_OPEN))
        elif result.error:
            return result
        if message.incident_key:
            opened.add(message.incident_key)
    return outcome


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


def _find_refusal(plugin: NotifyBase, response: Response) -> Text:
    """Return the error that some services send with HTTP 200; Apprise omits it.

    DingTalk and WeCom name it `errcode`. Only in Feishu and Lark is `code` an error.
    """
    is_feishu = type(plugin).__name__ in {"NotifyFeishu", "NotifyLark"}
    code = 0
    with suppress(ValueError, TypeError, KeyError):
        code = int(response.json()["code" if is_feishu else "errcode"])
    if not code:
        return NOTHING
    text = say("The service answered with error code {status}.", status=code)
    advice = _FEISHU_ADVICE.get(code, NOTHING) if is_feishu else NOTHING
    return join_sentences(text, advice)


def _describe_failure(
    responses: Sequence[Response], exceptions: Sequence[BaseException]
) -> SendResult:
    results = [*map(describe_response, responses), *map(describe_exception, exceptions)]
    return next((each for each in results if each.error), SendResult(NOT_ACCEPTED))
