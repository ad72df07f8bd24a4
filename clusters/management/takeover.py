"""Print whether the panel makes changes."""

from argparse import Namespace
from dataclasses import asdict

from django.utils.translation import gettext as _

from clusters.management.base import PanelCommand
from clusters.queries.takeover import takeover_status


def print_takeover(command: PanelCommand, args: Namespace) -> None:
    found = takeover_status()
    if args.json:
        command.print_json(asdict(found))
        return
    if found.cause:
        command.print_line(f"{found.cause}\n{found.next_step}")
    else:
        command.print_line(
            _("This panel makes changes. No other copy of it has taken over.")
        )
    records = (*found.hosts, *found.destinations)
    if higher := [record.name for record in records if record.is_higher]:
        command.print_line(_("A higher epoch is recorded at: %s") % ", ".join(higher))
    if pending := [record.name for record in records if record.is_pending]:
        text = _(
            "Not yet marked as this panel's: %s. The panel marks them once it runs and "
            "can reach them. Other copies of it then make no more changes there."
        )
        command.print_line(text % ", ".join(pending))
