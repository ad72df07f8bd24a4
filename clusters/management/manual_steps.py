"""The arguments of commands that print steps for a cluster's machines."""

from collections.abc import Sequence
from pathlib import Path

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.core.repair.manual_steps import Script, as_word
from clusters.management.files import write_files
from clusters.queries.backups.restore_commands import RestoreStepView
from clusters.queries.backups.step_text import ScriptFiles


def add_target_arguments(parser: CommandParser, member_help: str) -> None:
    parser.add_argument(
        "--installer",
        default="",
        metavar="NAME",
        help=_(
            "kubeadm, kubespray, autobase, debian, systemd, k3s, rke2, talos or other"
        ),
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


def add_repair_arguments(parser: CommandParser) -> None:
    parser.add_argument(
        "--keep",
        default="",
        metavar="NAME",
        help=_("get the steps that keep this member's data, and give up the others'"),
    )
    parser.add_argument(
        "--save-scripts",
        default="",
        metavar="FOLDER",
        help=_("write the scripts to numbered files, and print only the text"),
    )


def save_scripts(
    folder: str, repairs: Sequence[Sequence[RestoreStepView]]
) -> ScriptFiles:
    """Write the scripts for the members' machines, and return the name of each file."""
    names: dict[tuple[str, Script], str] = {}
    numbered = (pair for steps in repairs if folder for pair in enumerate(steps, 1))
    for number, step in numbered:
        for script in (
            s for s in step.scripts if s.member and (step.name, s) not in names
        ):
            name = f"{number:02}-{step.name}-{as_word(script.member)}"
            while f"{name}.sh" in names.values():
                name += "+"  # of another repair
            names[step.name, script] = f"{name}.sh"
    if names:
        write_files(
            Path(folder), {name: f"{s.text}\n" for (_, s), name in names.items()}
        )
    return names
