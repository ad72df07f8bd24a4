"""Shared parts of the commands for etcd's authentication, users and roles."""

from argparse import Namespace
from dataclasses import asdict, replace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.actions.authentication import change_auth
from clusters.core.auth.change import AuthChange
from clusters.core.auth.permissions import Access, Permission, build_permission
from clusters.core.errors import Problem, SpecError
from clusters.core.text import say
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.files import is_typed, read_text_file
from clusters.management.prompts import (
    add_accept,
    read_hidden,
    read_password,
    with_accepted_warnings,
)
from clusters.management.tables import format_table
from clusters.management.terminal.current import current_terminal
from clusters.queries.authentication import AuthView, auth_view
from clusters.queries.cluster_rows import find_cluster


class AuthCommand(PanelCommand):
    """Makes one change, then prints the users and roles."""

    performs = change_auth

    def add_change_arguments(self, parser: CommandParser) -> None:
        """Add the arguments that follow the cluster's name."""

    def build_change(self, args: Namespace) -> AuthChange:
        raise NotImplementedError

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        self.add_change_arguments(parser)
        add_accept(parser)

    def run(self, args: Namespace) -> ExitCode:
        find_cluster(args.name)  # fail before a password prompt
        change = self.build_change(args)
        state = with_accepted_warnings(
            self,
            args,
            lambda codes: change_auth(
                self.actor, args.name, replace(change, accept=codes)
            ),
            _("Continue anyway? [y/N] "),
        )
        print_auth(self, args, auth_view(args.name, state))
        return ExitCode.DONE


def print_auth(command: PanelCommand, args: Namespace, view: AuthView) -> None:
    if args.json:
        command.print_json(asdict(view))
        return
    command.print_line(
        _("Authentication is enabled.")
        if view.enabled
        else _("Authentication is not enabled, so users and roles have no effect.")
    )
    for table in filter(None, (user_table(view), role_table(view))):
        command.print_line("\n".join(["", *table]))
    if names := view.certificates_without_access:
        command.print_line()
        command.print_line(_("Certificates without access: %s") % _join(names))


def user_table(view: AuthView) -> list[str]:
    rows = [(_printable(user.name), _join(user.roles)) for user in view.users]
    return format_table([(_("USER"), _("ROLES")), *rows]) if rows else []


def role_table(view: AuthView) -> list[str]:
    rows = [
        (_printable(role.name), *cells)
        for role in view.roles
        for cells in [(p.access, p.description) for p in role.permissions]
        or [("-", "-")]
    ]
    headings = (_("ROLE"), _("ACCESS"), _("KEY RANGE"))
    return format_table([headings, *rows]) if rows else []


def _join(names: tuple[str, ...]) -> str:
    return ", ".join(map(_printable, names)) or "-"


def _printable(name: str) -> str:
    """Escape control characters, which etcd allows in names."""
    return name if name.isprintable() else repr(name)[1:-1]


def add_password_file(parser: CommandParser) -> None:
    parser.add_argument(
        "--password-file",
        metavar="FILE",
        help=_("read the password from this file, not from a prompt or standard input"),
    )


def read_new_password(user: str, path: str | None) -> str:
    """Return the first line of the file or standard input, or prompt twice."""
    if path is not None and not is_typed(path):
        text = read_text_file(path, field="password_file")
        return text.partition("\n")[0].removesuffix("\r")
    password = read_password(user)
    can_ask = current_terminal().is_interactive()
    # An empty password, as after Ctrl-D, is refused anyway.
    if can_ask and password and read_hidden(_("Repeat the password: ")) != password:
        mismatch = say("The two passwords differ.")
        raise SpecError([Problem(field="password", code="mismatch", text=mismatch)])
    return password


def add_key_arguments(parser: CommandParser) -> None:
    """Add a key range in etcdctl's form."""
    parser.add_argument(
        "key", help=_("the key, with \\xNN for any byte and \\\\ for a backslash")
    )
    scope = parser.add_mutually_exclusive_group()
    scope.add_argument(
        "--prefix", action="store_true", help=_("all keys that begin with the key")
    )
    scope.add_argument(
        "--range-end",
        default="",
        metavar="KEY",
        help=_("all keys up to but excluding this one; \\x00 for no end"),
    )


def read_permission(args: Namespace, access: str = Access.READWRITE) -> Permission:
    return build_permission(
        args.key, access=access, prefix=args.prefix, end=args.range_end
    )
