"""Manual steps as plain text, for a terminal or a download."""

import textwrap
from collections.abc import Iterable, Iterator, Mapping

from django.utils.translation import gettext as _

from clusters.core.repair.manual_steps import Script
from clusters.queries.backups.restore_commands import RestoreStepView

_WIDTH = 78
# The file of each saved script, by the name of its step
ScriptFiles = Mapping[tuple[str, Script], str]


def command_lines(command: str) -> Iterator[str]:
    """Yield the `etcdpanel repair` that replaces the steps, if there is one."""
    if command:
        text = _(
            "This command compares the data, shows its plan and asks before it changes "
            "anything. For a machine that is gone, write --lost MEMBER instead of its "
            "--ssh. Without SSH, write --local MEMBER or --shell MEMBER=COMMAND."
        )
        yield from (*_wrap(text).splitlines(), "", f"  {command}", "")


def step_lines(
    notes: Iterable[str],
    steps: Iterable[RestoreStepView],
    files: ScriptFiles | None = None,
) -> Iterator[str]:
    """Yield the text wrapped, and the scripts as they are, or else their `files`."""
    yield from map(_wrap, notes)
    section = ""
    for number, step in enumerate(steps, 1):
        if step.section != section and (section := step.section):
            yield from ("", f"== {section} ==")
        yield ""
        yield step.title if step.name == "undo" else f"{number}. {step.title}"
        yield _wrap(step.description)
        for script in step.scripts if files else step.distinct_scripts:
            place = _("On %(members)s:") % {"members": script.member}
            if file := (files or {}).get((step.name, script)):
                run = ". ./" if step.name == "setup" else "sh "  # it sets variables
                yield f"  {place} {run}{file}"
            else:
                own = _("On a machine with etcdpanel:")
                yield from ("", place if script.member else own, script.text)


def _wrap(text: str) -> str:
    return textwrap.fill(text, _WIDTH, break_on_hyphens=False, break_long_words=False)
