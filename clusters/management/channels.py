"""Arguments and output shared by the commands for channels and the heartbeat."""

from argparse import BooleanOptionalAction, Namespace
from collections.abc import Sequence
from dataclasses import asdict
from datetime import datetime

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import pgettext

from clusters.actions.notifications.channels import SavedChannel
from clusters.core.byte_order import decode_marked
from clusters.core.errors import SpecError
from clusters.core.network.urls import MAX_URL_LENGTH
from clusters.core.notifications.channel_settings import field_error
from clusters.core.text import say
from clusters.management.base import PanelCommand
from clusters.management.files import is_typed, read_file_head
from clusters.management.prompts import read_hidden
from clusters.management.tables import format_table
from clusters.queries.notifications.channels import ChannelRow, channel_row
from clusters.queries.notifications.heartbeat import heartbeat_row


def add_channel_argument(parser: CommandParser) -> None:
    parser.add_argument("name", help=_("name of the channel"))


def add_url_arguments(parser: CommandParser, *, required: bool) -> None:
    group = parser.add_mutually_exclusive_group(required=required)
    group.add_argument("--url", help=_("the URL; other users can see it in ps"))
    group.add_argument(
        "--url-file", metavar="FILE", help=_("file with the URL; - for standard input")
    )


def add_setting_arguments(parser: CommandParser) -> None:
    parser.add_argument(
        "--min-severity",
        metavar="SEVERITY",
        help=_("lowest severity to send: warning or critical"),
    )
    parser.add_argument("--language", help=_("language of the messages: en or zh-hans"))
    parser.add_argument(
        "--send-key-names",
        action=BooleanOptionalAction,
        help=_("name the keys that fill or load a cluster; off by default"),
    )


def read_url(args: Namespace) -> str | None:
    if args.url_file is None:
        return None if args.url is None else str(args.url)
    if is_typed(args.url_file):
        return read_hidden(_("URL: "))
    try:
        head = read_file_head(
            args.url_file, field="url-file", max_bytes=5 * MAX_URL_LENGTH
        )
    except SpecError:
        if "://" not in args.url_file:
            raise
        text = say("This is a URL, not a file. Use --url.")
        raise field_error("url-file", "file_unreadable", text) from None
    return decode_marked(head, errors="surrogateescape")


def print_saved(command: PanelCommand, args: Namespace, saved: SavedChannel) -> None:
    channel = channel_row(saved.id)
    if args.json:
        command.print_json(asdict(channel) | {"secret": saved.secret})
        return
    command.print_table(channel_table([channel]))
    if saved.secret:
        command.print_line(_("Signing secret, shown only once: %s") % saved.secret)


def channel_table(channels: Sequence[ChannelRow]) -> list[str]:
    headings = (
        _("NAME"),
        _("SERVICE"),
        _("STATUS"),
        _("SEVERITY"),
        pgettext("channel", "WAITING"),
        "URL",
    )
    rows = [
        (
            *(each.name, each.service, state_label(each.state), each.min_severity),
            *(str(each.queued), each.redacted_url),
        )
        for each in channels
    ]
    return format_table([headings, *rows])


def print_heartbeat(command: PanelCommand, args: Namespace) -> None:
    heartbeat = heartbeat_row()
    if args.json:
        command.print_json(asdict(heartbeat))
    elif heartbeat.state == "off":
        command.print_line(_("The heartbeat is off."))
    else:
        state, last = state_label(heartbeat.state), format_time(heartbeat.succeeded_at)
        headings = ("URL", _("STATUS"), _("LAST SUCCESS"))
        command.print_table(
            format_table([headings, (heartbeat.redacted_url, state, last)])
        )
        if heartbeat.error:
            command.print_line(heartbeat.error)


def format_time(moment: datetime | None) -> str:
    return f"{moment:%Y-%m-%d %H:%M:%S} UTC" if moment else "-"


def state_label(state: str) -> str:
    return {
        "untested": _("nothing sent yet"),
        "waiting": _("waiting for a worker"),
        "working": _("working"),
        "failing": _("failing"),
        "disabled": _("disabled"),
        "paused": _("paused"),
        "pending": pgettext("delivery", "pending"),
        "delivered": _("delivered"),
        "failed": _("failed"),
        "canceled": _("canceled"),
    }[state]
