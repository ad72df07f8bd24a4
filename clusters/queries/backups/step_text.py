"""Manual steps as plain text, for a terminal or a download."""

import textwrap
from collections.abc import Iterable, Iterator

from django.utils.translation import gettext as _

from clusters.queries.backups.restore_commands import RestoreStepView

_WIDTH = 78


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
