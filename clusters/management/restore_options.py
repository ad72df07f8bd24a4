"""Options that the commands for restore, undo and recovery share."""

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _


def add_keep_revision(parser: CommandParser) -> None:
    parser.add_argument(
        "--keep-revision",
        action="store_true",
        help=_("do not raise the revision; restart all clients afterwards"),
    )
