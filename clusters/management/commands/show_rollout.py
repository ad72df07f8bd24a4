"""Show rollouts from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.management.base import ExitCode
from clusters.management.rollouts import RolloutCommand, uuid_or_prefix
from clusters.management.tables import format_table
from clusters.queries.codes import translate_code
from clusters.queries.rollouts.views import resolve_rollout_id, rollout_list


class Command(RolloutCommand):
    """Without an ID, lists the latest rollouts."""

    help = gettext_noop(
        "Show the progress of an apply or of an upgrade of many clusters."
    )
    examples = ("", "1f3a9c2e --wait")
    access = AccessLevel.VIEW

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "rollout",
            nargs="?",
            type=uuid_or_prefix,
            help=_("ID of the rollout, or the name of one of its clusters"),
        )
        parser.add_argument(
            "--cluster",
            default="",
            metavar="NAME",
            help=_("only those of this cluster"),
        )
        self.add_wait_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        if args.rollout:
            return self.follow(args, resolve_rollout_id(args.rollout, self.actor.scope))
        found = rollout_list(self.actor.scope, cluster=args.cluster)
        if args.json:
            self.print_json([asdict(each) for each in found])
            return ExitCode.DONE
        rows = [
            (
                str(r.id),
                r.kind,
                translate_code(r.state),
                ", ".join(c.name for c in r.clusters),
            )
            for r in found
        ]
        self.print_table(
            format_table([("ID", _("KIND"), _("STATE"), _("CLUSTER")), *rows])
        )
        return ExitCode.DONE
