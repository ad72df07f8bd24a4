"""Run pending operations without a broker or worker."""

import signal
import threading
from argparse import SUPPRESS, Namespace
from collections.abc import Callable

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.operations.reconcile import has_worker_exited
from clusters.management.base import ExitCode, PanelCommand

PAUSE_SECONDS = 1.0
STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT)


class Command(PanelCommand):
    """Does in this process the work of the pool and of some periodic jobs."""

    help = gettext_noop("Run all waiting operations now, without a worker.")
    examples = ("", "--forever")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--forever", action="store_true", help=_("repeat until Ctrl-C")
        )
        # The PID of the worker whose fallback this is. A killed one cannot stop it.
        parser.add_argument("--parent", type=int, help=SUPPRESS)

    def run(self, args: Namespace) -> ExitCode:
        stop = threading.Event()

        def should_stop() -> bool:
            return stop.is_set() or has_worker_exited(args.parent)

        if not args.forever:
            self._once(args, should_stop, quiet=False)
            return ExitCode.DONE
        # An exception raised in a signal handler can be swallowed; an event cannot.
        before = {n: signal.signal(n, lambda *_: stop.set()) for n in STOP_SIGNALS}
        try:
            while not should_stop():
                if not self._once(args, should_stop, quiet=True):
                    stop.wait(PAUSE_SECONDS)
        finally:
            for number, handler in before.items():
                signal.signal(number, handler)
        return ExitCode.DONE

    def _once(
        self, args: Namespace, should_stop: Callable[[], bool], *, quiet: bool
    ) -> int:
        advanced = actions.reconcile_once(should_stop, background_copies=args.forever)
        if args.json and (advanced or not quiet):
            self.print_json({"operations": advanced}, indent=None)
        elif advanced or not quiet:
            self.print_line(_("Operations resumed: %d") % advanced)
        return advanced
