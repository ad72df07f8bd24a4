"""Re-encrypt all stored secrets under a new secret key."""

from argparse import Namespace
from dataclasses import asdict

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Fails if a secret cannot be decrypted; the others are re-encrypted anyway."""

    help = gettext_noop("Re-encrypt all secrets under a new secret key.")
    examples = ("",)

    def run(self, args: Namespace) -> ExitCode:
        report = actions.rotate_secret_key(self.actor)
        code = ExitCode.FAILED if report.unreadable else ExitCode.DONE
        if args.json:
            self.print_json(asdict(report))
            return code
        self.print_line(
            _("Secrets re-encrypted: %(new)s. Already under the new key: %(same)s.")
            % {"new": report.reencrypted, "same": report.unchanged}
        )
        for row in report.unreadable:
            self.print_error(_("No known key decrypts this; left as it is: %s") % row)
        if report.unreadable:
            self.print_error(
                _("Add the previous key to ETCDPANEL_SECRET_KEY_FALLBACKS.")
            )
        self.print_line(
            _("Back up the new secret key, then start or restart the panel.")
        )
        return code
