"""Base class for commands that start an operation and can wait for it."""

from argparse import Namespace
from collections.abc import Callable, Collection, Iterable
from dataclasses import asdict
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters import queries
from clusters.management import durations
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.progress import NullDisplay, follow_operation, stopped_message
from clusters.management.progress_display import select_display
from clusters.management.tables import membership_table
from clusters.models import Operation
from clusters.models.operation import OperationKind, OperationState
from clusters.queries import OperationProgress
from clusters.queries.codes import translate_code
from clusters.queries.members.client_notes import logged_client_notes
from clusters.queries.panel_status import was_stopped

WAIT_SECONDS = 900
# After these, clients may need attention.
_KINDS_THAT_RESTORE = OperationKind.RESTORE, OperationKind.RECOVER, OperationKind.CREATE


class OperationStartCommand(PanelCommand):
    """Starts an operation; with `--wait`, exits when the operation ends."""

    # The final states that count as success.
    expected_states: Collection[str] = (OperationState.SUCCEEDED.value,)
    # Whether the operation is expected to pause rather than end.
    expects_pause = False
    # What clients must do, as printed so far; `print_json` adds it to the result.
    client_notes: tuple[str, ...] = ()

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--wait",
            action="store_true",
            help=_("show the progress until the operation ends"),
        )
        parser.register("type", float, durations.seconds)  # also takes `5m`
        parser.add_argument(
            "--timeout",
            type=float,
            default=WAIT_SECONDS,
            metavar="S",
            help=_("maximum seconds to wait (default %(default)s)"),
        )

    def print_success(self, progress: OperationProgress) -> None:
        """Print the result after the operation reached an expected state."""
        raise NotImplementedError

    def extra_json(self, progress: OperationProgress) -> dict[str, Any]:  # noqa: ARG002
        """Return additional keys for the JSON output."""
        return {}

    def started_message(self) -> str:
        """Return the message template that announces the operation."""
        return _("Requested: %(kind)s of %(cluster)s.")

    def outcome(self, progress: OperationProgress) -> str:
        params = {
            "kind": progress.kind_label,
            "cluster": progress.cluster,
        }
        template = _("%(kind)s of %(cluster)s: %(state)s.")
        return template % {**params, "state": translate_code(progress.condition)}

    def report_client_notes(self, args: Namespace, notes: Iterable[str]) -> None:
        """Print what clients must do, except for lines that a preview has shown."""
        new = tuple(note for note in notes if note not in self.client_notes)
        self.client_notes += new
        for note in () if args.json else new:
            self.print_line(note)

    def print_json(self, data: Any, indent: int | None = 2) -> None:
        if self.client_notes and isinstance(data, dict):
            data = {**data, "client_notes": self.client_notes}
        super().print_json(data, indent)

    def report_operation(self, args: Namespace, operation: Operation) -> ExitCode:
        self.report_client_notes(args, logged_client_notes(operation))
        hosts = ", ".join(queries.operation_hosts(operation))
        if hosts and not args.json and not getattr(args, "host", True):
            self.print_line(_("Host: %s. To choose another one, use --host.") % hosts)
        if was_stopped():
            self.print_error(stopped_message())
        if not args.wait:
            self._report_started(args, operation)
            return ExitCode.DONE
        try:
            display = NullDisplay() if args.json else select_display(self.stdout)
            progress = follow_operation(operation.pk, display, args.timeout)
        except KeyboardInterrupt:
            self.print_error("\n" + self._continues_message(operation))
            raise
        if progress is None:
            return self._report_timeout(args, operation)
        if progress.membership and not args.json:
            self.print_line("\n".join(membership_table(progress.membership)))
        return self._report_result(args, progress)

    def _report_started(self, args: Namespace, operation: Operation) -> None:
        if args.json:
            self.print_json(_operation_json(operation))
        else:
            params = {"kind": operation.kind_label, "cluster": operation.cluster_name}
            self.print_line(self.started_message() % params)
            self.print_line(_("operation %s") % operation.pk)

    def _report_timeout(self, args: Namespace, operation: Operation) -> ExitCode:
        operation.refresh_from_db()
        if args.json:
            self.print_json(_operation_json(operation) | {"timed_out": True})
        else:
            template = _("Not finished after %(seconds)g s; it is %(state)s.")
            params = {"seconds": args.timeout, "state": translate_code(operation.state)}
            self.print_error(template % params)
            self.print_error(self._continues_message(operation))
        return ExitCode.TIMED_OUT

    def _continues_message(self, operation: Operation) -> str:
        return _("The operation continues. Check it with: %s") % (
            self.command_line("show_operation", str(operation.pk), "--follow")
        )

    def _report_result(self, args: Namespace, progress: OperationProgress) -> ExitCode:
        if progress.paused_at is not None:
            return self._report_paused(args, progress)
        is_expected = progress.state in self.expected_states
        if args.json:
            data = {"operation": progress.id, **asdict(progress)}
            self.print_json(data | self.extra_json(progress))
        elif is_expected:
            self.print_success(progress)
            has_succeeded = progress.state == OperationState.SUCCEEDED
            if (
                has_succeeded
                and progress.advice
                and progress.kind in _KINDS_THAT_RESTORE
            ):
                self.print_line(progress.advice)
        else:
            self._explain(progress, self.print_error)
        return ExitCode.DONE if is_expected else ExitCode.FAILED

    def _report_paused(self, args: Namespace, progress: OperationProgress) -> ExitCode:
        """Report that the operation is paused until a user resumes or cancels it."""
        if args.json:
            self.print_json({"operation": progress.id, **asdict(progress)})
        else:
            write = self.print_line if self.expects_pause else self.print_error
            self._explain(progress, write)
            write(progress.how_far)
            line = self.command_line("resume_operation", progress.cluster)
            write(_("Resume it with: %s") % line)
        return ExitCode.DONE if self.expects_pause else ExitCode.TIMED_OUT

    def _explain(
        self, progress: OperationProgress, write: Callable[[str], None]
    ) -> None:
        """Print the outcome with its explanation, advice, evidence and error code."""
        write(self.outcome(progress))
        for line in (progress.explanation, progress.advice):
            if line:
                write(line)
        for line in progress.evidence:
            write(f"  | {line}")
        if progress.error_code:
            write(_("Error code: %(code)s") % {"code": progress.error_code})
        if progress.can_skip_snapshot and progress.kind != "delete":  # see its advice
            write(
                _(
                    "The final snapshot was not taken, so the cluster is still "
                    "connected."
                )
                if progress.kind == "disconnect"
                else _(
                    "The safety snapshot was not taken, so the cluster was not changed."
                )
            )
        if progress.can_skip_snapshot:
            retry = self.command_line("retry_operation", progress.id, "--no-snapshot")
            write(_("To continue without a snapshot: %s") % retry)


def _operation_json(operation: Operation) -> dict[str, Any]:
    return {
        "operation": str(operation.pk),
        "cluster": operation.cluster_name,
        "kind": operation.kind,
        "state": operation.state,
        "hosts": queries.operation_hosts(operation),
    }
