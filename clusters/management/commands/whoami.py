"""Show on the command line whom the commands act for."""

from argparse import Namespace
from dataclasses import asdict

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.accounts import token_listing
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.accounts import token_table
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Works with every valid token, however limited."""

    help = gettext_noop("Show the user, role and API token that commands use.")
    examples = ("",)
    access = AccessLevel.VIEW
    token_scope = TokenScope.UNRESTRICTED

    def run(self, args: Namespace) -> ExitCode:
        identity = token_listing.get_identity(self.actor)
        if args.json:
            self.print_json(asdict(identity))
        elif identity.user is None:
            self.print_line(_("Local commands have no user and an admin's rights."))
        else:
            line = f"{identity.user}: {identity.role}"
            if identity.token and identity.token.read_only:
                line += " (" + _("read-only") + ")"
            self.print_line(line)
            if identity.token:
                self.print_table(["", *token_table([identity.token])])
        return ExitCode.DONE
