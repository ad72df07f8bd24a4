"""Change etcd options and containers from the command line."""

from argparse import SUPPRESS, Namespace
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.core.request_fields import CONTAINER_FIELDS
from clusters.management.changing import MembersCommand, add_pause_on_failure
from clusters.management.requests import (
    add_argument,
    labels_from,
    options_from,
    rewrite_etcd_flags,
)
from clusters.models.operation import Kind
from clusters.queries import Wish


class Command(MembersCommand):
    """Members restart one after the other with the new settings."""

    help = gettext_noop("Change the etcd options or the containers of a cluster.")
    examples = (
        "shop quota_backend_bytes=4GiB --wait",
        "shop log_level= ",
        "shop --memory 2g --label team=payments",
        "shop --image mirror.example.org/etcd:v3.6.17",
    )
    kind = Kind.CONFIGURE
    may_need_word = True

    def run_from_argv(self, argv: list[str]) -> None:
        super().run_from_argv(rewrite_etcd_flags(argv))

    def add_wish(self, parser: CommandParser) -> None:
        parser.add_argument(
            "option",
            nargs="*",
            metavar="KEY=VALUE",
            help=_("an etcd option; `KEY=` for etcd's own default"),
        )
        parser.add_argument(
            "--option", dest="flags", action="append", default=[], help=SUPPRESS
        )
        add_pause_on_failure(parser)
        for row in CONTAINER_FIELDS.values():
            add_argument(parser, row)
        parser.set_defaults(**dict.fromkeys(CONTAINER_FIELDS), label=[])

    def wish(self, given: Namespace) -> Wish:
        asked = options_from([*given.option, *given.flags])
        changes = {
            name: None if value == "" else value for name, value in asked.items()
        }
        return Wish(
            kind=self.kind,
            options=changes,
            container=_container(given),
            pause_on_failure=given.pause_on_failure,
        )


def _container(given: Namespace) -> dict[str, Any]:
    """Only what was named changes; named without a value, it is no longer set."""
    named = {name: getattr(given, name) for name in ("image", "memory", "cpus")}
    changes: dict[str, Any] = {
        name: value or None for name, value in named.items() if value is not None
    }
    labels = labels_from(given.label)
    if labels:
        changes["labels"] = {name: value or None for name, value in labels.items()}
    return changes
