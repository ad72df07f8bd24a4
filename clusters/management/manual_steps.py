"""The arguments and output of commands that print steps for a cluster's machines."""

import textwrap
from collections.abc import Iterable, Iterator

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.queries.backups.restore_commands import RestoreStepView

_WIDTH = 78


def add_target_arguments(parser: CommandParser, member_help: str) -> None:
    parser.add_argument(
        "--installer",
        default="",
        metavar="NAME",
        help=_("kubeadm, kubespray, autobase, debian, k3s, rke2 or other"),
    )
    parser.add_argument(
        "--data-dir",
        default="",
        metavar="PATH",
        help=_(
            "etcd's data directory, in which {name} stands for the member's name "
            "(default: the installer's)"
        ),
    )
    parser.add_argument(
        "--member", action="append", default=[], metavar="NAME", help=member_help
    )


def step_lines(notes: Iterable[str], steps: Iterable[RestoreStepView]) -> Iterator[str]:
    """Yield the text wrapped, and the scripts as they are."""
    yield from map(_wrap, notes)
    for number, step in enumerate(steps, 1):
        yield ""
        yield step.title if step.name == "undo" else f"{number}. {step.title}"
        yield _wrap(step.description)
        for script in step.distinct_scripts:
            yield ""
            if script.member:
                yield _("On %(members)s:") % {"members": script.member}
            yield script.text


def _wrap(text: str) -> str:
    return textwrap.fill(text, _WIDTH, break_on_hyphens=False)
