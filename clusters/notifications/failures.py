"""Explain a failed attempt.

The texts of exceptions and responses often repeat the URL, so only numbers are quoted.
"""

import http.client
import smtplib
import socket
import ssl
from http import HTTPStatus

import requests

from clusters.core.errors import PanelError
from clusters.core.exception_chain import iter_causes
from clusters.core.notifications.message import SendResult
from clusters.core.text import Text, say

NOT_ACCEPTED = say("The service did not accept the message. Check the channel's URL.")

_REJECTIONS = (400, 413, 422)
_REASONS: tuple[tuple[type[BaseException] | tuple[type[BaseException], ...], Text], ...]
_REASONS = (
    (requests.exceptions.ProxyError, say("The HTTP proxy refused or did not answer.")),
    (socket.gaierror, say("The receiver's host name cannot be resolved.")),
    (ConnectionRefusedError, say("The receiver refused the connection.")),
    ((TimeoutError, requests.Timeout), say("The receiver did not answer in time.")),
    (
        ssl.SSLCertVerificationError,
        say("The receiver's certificate is expired, untrusted or for another name."),
    ),
    (ssl.SSLError, say("The TLS handshake with the receiver failed.")),
    (
        smtplib.SMTPAuthenticationError,
        say("The mail server refused the user name or password."),
    ),
    (smtplib.SMTPRecipientsRefused, say("The mail server refused the recipients.")),
    (
        smtplib.SMTPNotSupportedError,
        say("The mail server does not offer STARTTLS or login, which the URL needs."),
    ),
    (
        (ConnectionError, smtplib.SMTPServerDisconnected),
        say("The receiver closed the connection without an answer."),
    ),
    (http.client.HTTPException, say("The receiver's answer is not valid HTTP.")),
)


def describe_response(response: requests.Response) -> SendResult:
    status = response.status_code
    if HTTPStatus.OK <= status < HTTPStatus.MULTIPLE_CHOICES:
        return SendResult()
    if HTTPStatus.MULTIPLE_CHOICES <= status < HTTPStatus.BAD_REQUEST:
        return SendResult(
            say(
                "The receiver answered HTTP {status}, a redirect, which the panel does "
                "not follow. Enter the final URL.",
                status=status,
            )
        )
    pause = response.headers.get("Retry-After", "")
    return SendResult(
        say("The receiver answered HTTP {status}.", status=status),
        is_rejected=status in _REJECTIONS,
        retry_after=int(pause[:9]) if pause.isdecimal() else 0,
    )


def describe_exception(error: BaseException) -> SendResult:
    causes = list(iter_causes(error))
    for cause in causes:
        if isinstance(cause, PanelError):
            return SendResult(cause.text)
    for kinds, reason in _REASONS:
        if any(isinstance(cause, kinds) for cause in causes):
            return SendResult(reason)
    if isinstance(error, smtplib.SMTPResponseException):
        text = say("The mail server answered {status}.", status=error.smtp_code)
    elif isinstance(error, OSError):
        text = say("The receiver cannot be reached.")
    else:
        text = NOT_ACCEPTED
    return SendResult(text)
