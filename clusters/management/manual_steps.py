"""The arguments of commands that print steps for a cluster's machines."""

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _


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
