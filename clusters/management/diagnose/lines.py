"""Print the document of a report as text. Commands are never wrapped."""

import textwrap
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _

from clusters.core.repair.manual_steps import Script
from clusters.core.repair.restore_targets import INSTALLERS
from clusters.management.tables import format_table
from clusters.queries.backups.restore_commands import RestoreStepView
from clusters.queries.backups.step_text import ScriptFiles, command_lines, step_lines
from clusters.queries.codes import translate_code

Document = Mapping[str, Any]
_WIDTH = 80


def report_lines(
    document: Document,
    tables: Iterable[str] = (),
    files: ScriptFiles | None = None,
    *,
    has_steps: bool = True,
) -> Iterator[str]:
    """Yield the lines. `files` are the paths of the scripts that have been saved."""
    repairs = document["repairs"]
    # Scripts scroll the findings away.
    has_scripts = has_steps and repairs and not files
    lines = (
        *_results(document),
        *(_repair_lines(repairs, files, has_steps=has_steps) if repairs else ()),
        *_cause(document),
        *tables,
        *_coverage(document),
        *(_reminder(document) if has_scripts else ()),
    )
    return map(printable, lines)


def printable(line: str) -> str:
    """Remove the control characters that a cluster may report."""
    return "".join(char if char.isprintable() else " " for char in line)


def read_steps(repair: Document) -> list[RestoreStepView]:
    return [
        RestoreStepView(**step | {"scripts": [Script(**s) for s in step["scripts"]]})
        for step in repair["steps"]
    ]


def _results(document: Document) -> Iterator[str]:
    if document["cluster_id"]:
        yield _("Cluster %s") % document["cluster_id"]
    if document["members"]:
        yield from _member_table(document["members"])
    yield from wrap(document["summary"])
    for finding in document["findings"]:
        yield from ("", *_finding_lines(finding))
    if not document["findings"]:
        yield from ("", _("No problems found."))
    if document["notes"]:
        yield from ("", *wrap(" ".join(document["notes"])))


def _cause(document: Document) -> Iterator[str]:
    if cause := document["analysis"] and document["analysis"]["finding"]:
        yield from ("", *wrap(_("Analysis: %s") % cause["message"]))


def _coverage(document: Document) -> Iterator[str]:
    if document["not_checked"]:
        yield from ("", _("Not checked:"), *_gap_lines(document["not_checked"]))
    if document["passed"]:
        yield from ("", *wrap(_("Passed: %s") % _(", ").join(document["passed"])))


def _reminder(document: Document) -> Iterator[str]:
    yield ""
    for finding in document["findings"]:
        yield from _title_lines(finding)
    yield _("The details and the repair steps are above. Save them to a file.")


def _member_table(members: Sequence[Document]) -> list[str]:
    headings = (
        *(_("NAME"), _("ID"), _("ENDPOINT"), _("STATUS"), _("ROLE"), _("VERSION")),
        *(_("DB SIZE"), _("IN USE"), _("REVISION")),
    )
    return format_table([headings, *map(_member_row, members)])


def _member_row(member: Document) -> list[str]:
    sizes = (member["db_size"], member["db_size_in_use"])
    cells = (
        *(member["name"], member["id"], member["endpoint"]),
        translate_code(member["status"]),
        _("leader") if member["is_leader"] else translate_code(member["role"]),
        member["version"],
        *(size and filesizeformat(size) for size in sizes),
        member["revision"],
    )
    return [str(cell or "-") for cell in cells]


def _title_lines(finding: Document) -> Iterator[str]:
    labels = {"info": _("Info"), "warning": _("Warning"), "critical": _("Critical")}
    title = f"[{labels[finding['severity']]}] {finding['message']} ({finding['code']})"
    yield from wrap(title, "", "  ")


def _finding_lines(finding: Document) -> Iterator[str]:
    yield from _title_lines(finding)
    for line in (finding["cause"], *finding["evidence"]):
        yield from wrap(line, "  ", "  ")
    for remedy in finding["remedies"]:
        yield from wrap(remedy["text"], "  - ", "    ")
        for command in remedy["commands"]:
            yield from (f"      {line}" for line in command.split("\n"))


def _repair_lines(
    repairs: Sequence[Document], files: ScriptFiles | None, *, has_steps: bool
) -> Iterator[str]:
    """All repairs have the same command."""
    command = repairs[0]["command"]
    yield from ("", *(one["title"] for one in repairs), *command_lines(command))
    if has_steps or not command:
        for one in repairs:
            yield from ("", one["title"]) if len(repairs) > 1 else ()
            lines = step_lines(one["notes"], read_steps(one), files)
            yield from "\n".join(lines).split("\n")
    else:
        text = _(
            "For steps to run by hand instead, add --installer (%s), and "
            "--save-scripts FOLDER to get them as files."
        )
        yield from wrap(text % ", ".join(INSTALLERS))


def _gap_lines(gaps: Sequence[Document]) -> Iterator[str]:
    for reason in dict.fromkeys(gap["reason"] for gap in gaps):
        topics = _(", ").join(gap["topic"] for gap in gaps if gap["reason"] == reason)
        yield from wrap(f"{topics}: {reason}", "  - ", "    ")


def wrap(text: str, first: str = "", later: str = "") -> list[str]:
    return textwrap.wrap(
        text,
        _WIDTH,
        initial_indent=first,
        subsequent_indent=later,
        break_long_words=False,
        break_on_hyphens=False,
    )
