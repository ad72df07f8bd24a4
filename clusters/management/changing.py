"""The commands of the declared cluster actions, and how they print a plan."""

import sys
from argparse import SUPPRESS, Namespace
from collections.abc import Iterator
from dataclasses import asdict
from typing import Any, ClassVar

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.actions import Actor
from clusters.actions.declared import ActionCall, ActionPlan
from clusters.core.ledger import QuorumState
from clusters.core.members.cluster_actions import ACTION_BY_COMMAND
from clusters.core.members.declaration import Argument, ClusterAction
from clusters.core.request_fields import CONTAINER_FIELDS, FieldKind
from clusters.management.asking import ExitCode, PanelCommand
from clusters.management.building import ProvisioningCommand
from clusters.management.consent import (
    add_accept,
    is_interactive,
    with_accepted_warnings,
)
from clusters.management.requests import (
    add_argument,
    parse_label_pairs,
    parse_option_pairs,
    rewrite_etcd_flags,
)
from clusters.management.tables import format_table
from clusters.models.operation import OperationKind, Via
from clusters.queries import MemberChange, Replacement
from clusters.queries.texts import translate


class ActionCommand(ProvisioningCommand):
    """Submits a cluster action; with `--dry-run` it only prints the plan."""

    action: ClassVar[ClusterAction]

    @classmethod
    def for_action(cls, action: ClusterAction) -> type["ActionCommand"]:
        attributes = {"help": str(action.summary), "examples": action.examples}
        return type("Command", (cls,), {"action": action, **attributes})

    def run_from_argv(self, argv: list[str]) -> None:
        takes_etcd_flags = self.action.edits_settings
        super().run_from_argv(rewrite_etcd_flags(argv) if takes_etcd_flags else argv)

    def add_arguments(self, parser: CommandParser) -> None:
        action = self.action
        parser.description = f"{self.help} {translate(action.details)}".strip()
        parser.add_argument("name", help=_("name of the cluster"))
        if action.per_member:
            parser.add_argument("member", help=_("name or ID of the member"))
        for argument in action.arguments:
            _add_argument(parser, argument)
        if action.edits_settings:
            _add_settings(parser)
        add_accept(parser)
        if action.may_need_confirm:
            parser.add_argument(
                "--confirm",
                default="",
                metavar="NAME",
                help=_("the name to type as confirmation, for scripts"),
            )
        parser.add_argument(
            "--dry-run",
            action="store_true",
            help=_("print the plan and change nothing"),
        )
        super().add_arguments(parser)

    def run(self, given: Namespace) -> ExitCode:
        action = self.action
        call = ActionCall(
            action=action,
            cluster=given.name,
            member=given.member if action.per_member else "",
            values={each.name: _value(given, each) for each in action.arguments},
            **(_settings(given) if action.edits_settings else {}),
        )
        plan = call.preview()
        if given.dry_run:
            return show_change(self, given, plan)
        confirm = getattr(given, "confirm", "")
        typed = "" if confirm else self._typed(given, plan)
        operation = with_accepted_warnings(
            self,
            given,
            lambda codes: call.submit(
                Actor(user=None, via=Via.COMMAND),
                accept=codes,
                confirm=confirm or typed,
                previewed=plan.fingerprint if typed else "",
                generation=plan.generation,
            ),
            _("Replace it anyway? [y/N] ")
            if action.kind == OperationKind.REPLACE
            else _("Do it anyway? [y/N] "),
        )
        return self.report_operation(given, operation)

    def _typed(self, given: Namespace, plan: ActionPlan) -> str:
        """Prompt for the name that confirms the plan, if a user can answer."""
        name = plan.word if isinstance(plan, MemberChange) else ""
        is_refused = any(not problem.can_accept for problem in plan.problems)
        if not name or is_refused or given.json or not is_interactive(self):
            return ""
        for line in change_lines(plan):
            self.print_line(line)
        self.stdout.write(_("Type %s to confirm: ") % name, ending="")
        self.stdout.flush()
        return sys.stdin.readline().strip()


def action_command(module: str) -> type[ActionCommand]:
    """Return the command of the action that is named like a command module."""
    return ActionCommand.for_action(ACTION_BY_COMMAND[module.rpartition(".")[2]])


def _add_argument(parser: CommandParser, argument: Argument) -> None:
    if argument.positional:
        parser.add_argument(
            argument.name,
            type=int if argument.kind == FieldKind.NUMBER else str,
            nargs=None if argument.required else "?",
            default=None if argument.required else argument.default,
            help=translate(argument.help),
        )
    elif argument.is_negated:
        label = translate(argument.label)
        parser.add_argument(argument.option, action="store_true", help=label)
    else:
        add_argument(parser, argument)


def _value(given: Namespace, argument: Argument) -> Any:
    value = getattr(given, argument.dest)
    return not value if argument.is_negated else value


def _add_settings(parser: CommandParser) -> None:
    parser.add_argument(
        "option",
        nargs="*",
        metavar="KEY=VALUE",
        help=_("an etcd option; `KEY=` for etcd's own default"),
    )
    parser.add_argument(
        "--option", dest="flags", action="append", default=[], help=SUPPRESS
    )
    for row in CONTAINER_FIELDS.values():
        add_argument(parser, row)
    parser.set_defaults(**dict.fromkeys(CONTAINER_FIELDS), label=[])


def _settings(given: Namespace) -> dict[str, Any]:
    """Return the options and container settings given; an empty value unsets one."""
    options = parse_option_pairs([*given.option, *given.flags])
    named = {name: getattr(given, name) for name in ("image", "memory", "cpus")}
    container: dict[str, Any] = {
        name: value or None for name, value in named.items() if value is not None
    }
    if labels := parse_label_pairs(given.label):
        container["labels"] = {name: value or None for name, value in labels.items()}
    return {
        "options": {name: None if v == "" else v for name, v in options.items()},
        "container": container,
    }


def show_change(
    command: PanelCommand, given: Namespace, found: MemberChange | Replacement
) -> ExitCode:
    if given.json:
        command.print_json(_as_json(found))
    else:
        for line in change_lines(found):
            command.print_line(line)
    is_refused = any(not problem.can_accept for problem in found.problems)
    return ExitCode.BAD_INPUT if is_refused else ExitCode.DONE


def _as_json(found: MemberChange | Replacement) -> dict[str, Any]:
    """What the panel alone needs to know is left out."""
    own = {"newcomers", "request", "places", "fingerprint"}
    problems = [
        {"code": p.code, "message": translate(p.text), "can_accept": p.can_accept}
        for p in found.problems
    ]
    whole = {**asdict(found), "problems": problems}
    return {key: value for key, value in whole.items() if key not in own}


def change_lines(found: MemberChange | Replacement) -> Iterator[str]:
    """What the cluster survives, what stands against it, and the steps."""
    ledger = found.ledger
    headings = ("", _("VOTERS"), _("NEEDED"), _("SURVIVES"), _("ON ONE HOST"))
    moments = (
        (_("now"), ledger.now),
        (_("meanwhile"), ledger.during),
        (_("afterwards"), ledger.after),
    )
    yield from format_table(
        [headings, *(_tolerance_row(when, then) for when, then in moments)]
    )
    if isinstance(found, MemberChange) and found.way:
        rows = ((each.version, each.reason, each.back) for each in found.way)
        yield from format_table([(_("VERSION"), _("REASON"), _("ROLLBACK")), *rows])
    if isinstance(found, MemberChange):
        yield from (f"{each.name}: {each.old} -> {each.new}" for each in found.settings)
    for problem in found.problems:
        yield f"{problem.code}: {translate(problem.text)}"
    if found.text:
        yield found.text


def _tolerance_row(when: str, then: QuorumState) -> tuple[str, ...]:
    survives = str(then.survives) if then.has_quorum else _("no quorum")
    numbers = str(then.voters), str(then.needed), survives, str(then.on_one_host)
    return when, *numbers
