"""Upgrade several clusters from the command line."""

from argparse import Namespace
from functools import partial

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.rollouts import requests
from clusters.management import durations
from clusters.management.base import ExitCode
from clusters.management.rollouts import RolloutCommand


class Command(RolloutCommand):
    """The first failure leaves the remaining clusters untouched."""

    help = gettext_noop("Upgrade clusters in turn, over several minor versions.")
    examples = (
        "shop billing --version 3.7 --wait",
        "shop billing --observe 1h --in-window",
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "names", nargs="+", metavar="name", help=_("name of the cluster")
        )
        parser.add_argument(
            "--version",
            default="",
            help=_("a release or a minor version (default: the newest)"),
        )
        parser.add_argument(
            "--observe",
            type=durations.whole_seconds,
            default=requests.OBSERVE_SECONDS,
            metavar="S",
            help=_("how long each must stay healthy before the next (default: 5m)"),
        )
        parser.add_argument(
            "--in-window",
            action="store_true",
            help=_("start upgrades only inside maintenance windows"),
        )
        self.add_start_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        wanted = requests.UpgradeRequest(
            clusters=args.names,
            version=args.version,
            observe_seconds=args.observe,
            in_window=args.in_window,
        )
        if args.dry_run:
            return self.preview(
                args, requests.preview_upgrades(self.actor, wanted, args.accept)
            )
        return self.start(args, partial(requests.upgrade_clusters, self.actor, wanted))
