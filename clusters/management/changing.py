"""Commands that change the members of a cluster: each says first what it survives."""

import sys
from argparse import Namespace
from collections.abc import Iterator
from dataclasses import asdict
from typing import Any, ClassVar

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters import actions, queries
from clusters.actions import Asker
from clusters.core.ledger import Reserve
from clusters.management.asking import Exit, PanelCommand
from clusters.management.building import BuildingCommand
from clusters.management.consent import may_ask, with_consent
from clusters.management.tables import table
from clusters.models.operation import Kind, Via
from clusters.queries import MemberChange, Replacement, Wish
from clusters.queries.texts import translate


class MembersCommand(BuildingCommand):
    """Asks for one kind of change; with `--dry-run` it only shows the plan."""

    kind: ClassVar[Kind]
    # Whether a name may have to be typed.
    may_need_word = False

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        self.add_wish(parser)
        parser.add_argument(
            "--accept",
            action="append",
            default=[],
            metavar="CODE",
            help=_("accept a warning by its code (repeatable)"),
        )
        if self.may_need_word:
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

    def add_wish(self, parser: CommandParser) -> None:
        """What this kind of change is told."""
        parser.add_argument("member", help=_("name or ID of the member"))

    def wish(self, given: Namespace) -> Wish:
        return Wish(kind=self.kind, member=given.member)

    def ask(self, given: Namespace) -> Exit:
        wish = self.wish(given)
        found = queries.member_change(given.name, wish)
        if given.dry_run:
            return show_change(self, given, found)
        confirm = getattr(given, "confirm", "")
        typed = "" if confirm else self._typed(given, found)
        operation = with_consent(
            self,
            given,
            lambda codes: actions.change_members(
                Asker(user=None, via=Via.COMMAND),
                given.name,
                wish,
                accept=codes,
                confirm=confirm or typed,
                previewed=found.fingerprint if typed else "",
                generation=found.generation,
            ),
            _("Do it anyway? [y/N] "),
        )
        return self.answer(given, operation)

    def _typed(self, given: Namespace, found: MemberChange) -> str:
        """Asked only where somebody can answer."""
        is_refused = any(not problem.can_accept for problem in found.problems)
        if not found.word or is_refused or given.json or not may_ask(self):
            return ""
        for line in change_lines(found):
            self.say(line)
        self.stdout.write(_("Type %s to confirm: ") % found.word, ending="")
        self.stdout.flush()
        return sys.stdin.readline().strip()


class ClusterCommand(MembersCommand):
    """The same of a change that needs no more than the name of the cluster."""

    def add_wish(self, parser: CommandParser) -> None:
        """Nothing more."""

    def wish(self, given: Namespace) -> Wish:  # noqa: ARG002 - the name is enough
        return Wish(kind=self.kind)


class ReleaseCommand(MembersCommand):
    """Leads all members to another release of etcd."""

    may_need_word = True

    def add_wish(self, parser: CommandParser) -> None:
        parser.add_argument(
            "version",
            nargs="?",
            default="",
            help=_("release, such as 3.6.17; empty: the next one on the way"),
        )
        parser.add_argument(
            "--image",
            default="",
            help=_("image that has it, if the present one's tag does not tell"),
        )
        add_pause_on_failure(parser)
        add_no_snapshot(parser)

    def wish(self, given: Namespace) -> Wish:
        return Wish(
            kind=self.kind,
            version=given.version,
            image=given.image,
            pause_on_failure=given.pause_on_failure,
            no_snapshot=given.no_snapshot,
        )


def add_no_snapshot(parser: CommandParser) -> None:
    """For changes that begin with one."""
    parser.add_argument(
        "--no-snapshot",
        action="store_true",
        help=_("do not take a snapshot first"),
    )


def add_pause_on_failure(parser: CommandParser) -> None:
    """For changes that members get one after the other."""
    parser.add_argument(
        "--pause-on-failure",
        action="store_true",
        help=_("pause if a member does not start, instead of rolling back all"),
    )


def show_change(
    command: PanelCommand, given: Namespace, found: MemberChange | Replacement
) -> Exit:
    if given.json:
        command.print_json(_as_json(found))
    else:
        for line in change_lines(found):
            command.say(line)
    is_refused = any(not problem.can_accept for problem in found.problems)
    return Exit.BAD_INPUT if is_refused else Exit.DONE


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
    yield from table([headings, *(_row(when, then) for when, then in moments)])
    if isinstance(found, MemberChange) and found.way:
        rows = ((each.version, each.reason, each.back) for each in found.way)
        yield from table([(_("RELEASE"), _("WHY"), _("GOING BACK")), *rows])
    if isinstance(found, MemberChange):
        yield from (f"{each.name}: {each.old} -> {each.new}" for each in found.settings)
    for problem in found.problems:
        yield f"{problem.code}: {translate(problem.text)}"
    if found.text:
        yield found.text


def _row(when: str, then: Reserve) -> tuple[str, ...]:
    survives = str(then.survives) if then.has_quorum else _("no quorum")
    numbers = str(then.voters), str(then.needed), survives, str(then.on_one_host)
    return when, *numbers
