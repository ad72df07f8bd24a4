"""Clone a cluster from the command line."""

from argparse import Namespace
from dataclasses import asdict
from functools import partial
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.actions.backups.clone import preview_clone
from clusters.core.backups.key_counts import describe_new_cluster_keys
from clusters.management.base import ExitCode
from clusters.management.operation_start import OperationStartCommand
from clusters.management.prompts import with_accepted_warnings
from clusters.management.restore_arguments import (
    add_settings_arguments,
    new_cluster_lines,
    parse_restore_settings,
)
from clusters.queries import OperationProgress
from clusters.queries.texts import translate


class Command(OperationStartCommand):
    """Takes the settings of `cluster restore --as`."""

    help = gettext_noop("Copy a cluster's current data into a new cluster.")
    examples = (
        "shop shop-test --wait",
        "shop shop2 --host docker --size 1 --dry-run",
    )
    performs = actions.clone_cluster

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("source", metavar="SOURCE", help=_("the cluster to copy"))
        parser.add_argument("new_name", metavar="NAME", help=_("name of the clone"))
        parser.add_argument(
            "--host",
            action="append",
            default=[],
            metavar="NAME",
            help=_("host of any kind for the clone (default: those of the source)"),
        )
        parser.add_argument(
            "--accept",
            action="append",
            default=[],
            metavar="CODE",
            help=_("warning to accept, such as size_even"),
        )
        parser.add_argument(
            "--dry-run",
            action="store_true",
            help=_("show the clone, and change nothing"),
        )
        add_settings_arguments(parser, is_clone=True)
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        names = self.actor, args.source, args.new_name
        chosen = {"hosts": args.host, "settings": parse_restore_settings(args)}
        if not args.dry_run:
            start = partial(actions.clone_cluster, *names, **chosen)
            operation = with_accepted_warnings(
                self, args, lambda codes: start(accept=codes)
            )
            return self.report_operation(args, operation)
        preview = preview_clone(*names, accept=args.accept, **chosen)
        if args.json:
            self.print_json(asdict(preview))
            return ExitCode.DONE
        self.print_line(translate(describe_new_cluster_keys(preview.keys_afterwards)))
        for line in new_cluster_lines(preview):
            self.print_line(line)
        return ExitCode.DONE

    def print_success(self, progress: OperationProgress) -> None:
        self.print_line(progress.explanation)
        self.print_line(queries.cluster_page(progress.cluster).reachability)

    def extra_json(self, progress: OperationProgress) -> dict[str, Any]:
        found = super().extra_json(progress)
        if progress.cluster_exists:
            found["reachability"] = queries.cluster_page(progress.cluster).reachability
        return found
