"""Arguments and tables of the commands for users and API tokens."""

from collections.abc import Iterable, Iterator
from datetime import datetime

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.actions import Actor
from clusters.actions.accounts.named_users import create_password_path
from clusters.management.tables import format_table
from clusters.queries.account_details import TokenDetails, UserDetails
from clusters.queries.notifications.wording import absolute_link


def add_user_argument(parser: CommandParser) -> None:
    parser.add_argument("user", help=_("user name"))


def create_password_link(actor: Actor, name: str) -> str:
    return absolute_link(create_password_path(actor, name))


def user_table(users: Iterable[UserDetails]) -> list[str]:
    headings = (
        *(_("NAME"), _("ROLE"), _("STATE")),
        *(_("LOGIN"), _("LAST LOGIN (UTC)"), _("TOKENS")),
    )
    return format_table([headings, *map(_user_row, users)])


def token_table(tokens: Iterable[TokenDetails]) -> list[str]:
    headings = (
        *(_("ID"), _("USER"), _("NAME")),
        *(_("EXPIRES (UTC)"), _("LAST USED (UTC)"), _("LIMITS"), _("NOTES")),
    )
    rows = list(map(_token_row, tokens))
    columns = None if any(row[-1] for row in rows) else -1
    return format_table([row[:columns] for row in (headings, *rows)])


def _user_row(user: UserDetails) -> tuple[str, ...]:
    can_log_in = user.has_password or user.uses_oidc
    state = _("active") if can_log_in else _("active, no password")
    if not user.is_active:
        state = _("suspended: no group") if user.is_suspended else _("disabled")
    return (
        user.name,
        user.role,
        state,
        _describe_login(user),
        _format_time(user.last_login),
        str(user.token_count),
    )


def _describe_login(user: UserDetails) -> str:
    if user.uses_oidc:
        return "OpenID Connect"
    if not user.has_password:
        return "-"
    return _("password") + (" + TOTP" if user.has_second_factor else "")


def _token_row(token: TokenDetails) -> tuple[str, ...]:
    limits = [_("read-only")] if token.read_only else []
    if token.clusters is not None:
        limits.append(", ".join(token.clusters) or _("only deleted clusters"))
    return (
        token.key,
        token.user,
        "".join(filter(str.isprintable, token.name)),  # any user chooses this text
        _("expired") if token.is_expired else _format_time(token.expires_at),
        _format_time(token.last_used),
        "; ".join(limits) or "-",
        "; ".join(_list_notes(token)),
    )


def _list_notes(token: TokenDetails) -> Iterator[str]:
    if token.is_suspended:
        yield _("suspended by a restore")
    if token.is_paused:
        yield _("paused until its user logs in")
    if token.made_with:
        yield _("made with %(key)s") % {"key": token.made_with}


def _format_time(time: datetime | None) -> str:
    return f"{time:%Y-%m-%d %H:%M}" if time else "-"
