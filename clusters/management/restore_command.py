"""The base of the commands that begin by saying what they do to the keys."""

from argparse import Namespace
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from clusters.core.backups.key_counts import describe_key_counts
from clusters.core.text import Text
from clusters.management.base import ExitCode
from clusters.management.operation_start import OperationStartCommand
from clusters.models import Operation
from clusters.queries.advisory import collect_advisory, report_advisory
from clusters.queries.texts import translate


class RestoreCommand(OperationStartCommand):
    """Prints the numbers first, or adds them to the JSON of its operation."""

    _totals: tuple[int | None, int | None] = (None, None)
    _is_reporting = False

    @contextmanager
    def warnings_held_back(self) -> Iterator[None]:
        """Print a preview's advisory warnings after the block, below the numbers."""
        with collect_advisory() as warnings:
            yield
        report_advisory(warnings)

    def lead_with_keys(
        self,
        args: Namespace,
        now: int | None,
        afterwards: int | None,
        text: Text | None = None,
    ) -> None:
        self._totals = now, afterwards
        if not args.json:
            self.print_line(translate(text or describe_key_counts(now, afterwards)))

    def report_operation(self, args: Namespace, operation: Operation) -> ExitCode:
        self._is_reporting = True
        return super().report_operation(args, operation)

    def print_json(self, data: Any, indent: int | None = 2) -> None:
        if self._is_reporting:
            now, afterwards = self._totals
            data = {"keys_now": now, "keys_afterwards": afterwards, **data}
        super().print_json(data, indent)
