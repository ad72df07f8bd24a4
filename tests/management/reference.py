"""Write docs/reference/command-line.md from the commands' parsers; `make docs` runs it.

Text between `<!-- generated -->` and `<!-- end -->` is replaced. The rest is written by
hand and kept: the introduction, and the notes below each command. An argument that has
a row in the introduction is not described again.
"""

import argparse
import os
import re
import textwrap
from pathlib import Path

import django
from django.core.management import load_command_class

from clusters.core.old_names import OLD_COMMANDS, OLD_FLAGS, OLD_ROLES, OLD_ROUTES
from etcdpanel import help_page

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/command-line.md"
BEGIN, END = "<!-- generated -->", "<!-- end -->"
WIDTH = 120
DJANGO_FLAGS = {"--help", "--skip-checks"}


def render(page):
    """Return the page with its generated parts brought up to date."""
    head, _, rest = page.partition("\n## Commands\n")
    commands, _, tail = rest.partition("\n## Old names\n")
    notes = dict(re.findall(rf"(?ms)^### (\S+)\n.*?{END}\n(.*?)(?=^##|\Z)", commands))
    common = re.findall(r"(?m)^\| `(--[a-z-]+|[A-Z]+)", head)
    own = dict(help_page.iter_panel_commands())
    subjects = {
        subject: listed
        for subject, names in help_page.group_by_subject().items()
        if (listed := [name for name in names if name in own])
    }
    parts = [head.rstrip(), "## Commands", _generated(_index(subjects))]
    for subject, names in subjects.items():
        parts.append(f"## {subject}")
        for name in names:
            parts += [f"### {name}", _generated(_command(name, common))]
            parts.append(notes.pop(name, "").strip())
    assert not any(map(str.strip, notes.values())), f"notes without a command: {notes}"
    before, _, rest = tail.partition(BEGIN)
    parts += ["## Old names", before.strip(), _generated(_old_names())]
    parts.append(rest.partition(END)[2].strip())
    return "\n\n".join(filter(None, parts)) + "\n"


def _generated(text):
    return f"{BEGIN}\n{text}\n\n{END}"


def _table(headings, rows):
    lines = (f"| {' | '.join(cells)} |" for cells in rows)
    return "\n".join([f"| {' | '.join(headings)} |", "|---|---|", *lines])


def _index(subjects):
    rows = (
        (subject, ", ".join(f"[{name}](#{name})" for name in names))
        for subject, names in subjects.items()
    )
    return _table(("subject", "commands"), rows)


def _command(name, common):
    command = load_command_class("clusters", name.replace("-", "_"))
    parser = command.create_parser("etcdpanel", name)
    arguments = [
        each
        for each in parser._actions
        if each.help != argparse.SUPPRESS and not DJANGO_FLAGS & {*each.option_strings}
    ]
    flags = {flag for each in arguments for flag in each.option_strings}
    usage = " ".join(_usage(each) for each in arguments if not each.option_strings)
    text = f"`{f'etcdpanel {name} {usage}'.strip()}`: {parser.description}"
    if shared := [f"`{flag}`" for flag in common if flag in flags - {"--json"}]:
        text += f" Takes {', '.join(shared)}."
    rows = [
        (f"`{_usage(each)}`", _help(each))
        for each in arguments
        if _usage(each).split()[0] not in common and each.help != "name of the cluster"
    ]
    parts = [textwrap.fill(text, WIDTH, break_on_hyphens=False)]
    if rows:
        parts.append(_table(("argument", "meaning"), rows))
    return "\n\n".join(parts)


def _usage(argument):
    value = argument.metavar or argument.dest
    if not argument.option_strings:
        forms = {"?": "[{}]", "*": "[{} …]", "+": "{} …"}
        return forms.get(argument.nargs, "{}").format(value.upper())
    if argument.choices and not argument.metavar:
        value = f"{{{','.join(argument.choices)}}}"
    else:
        value = value.upper()
    flags = ", ".join(argument.option_strings)
    return flags if argument.nargs == 0 else f"{flags} {value}"


def _help(argument):
    text = (argument.help % vars(argument)).replace("|", r"\|")
    return (
        f"required: {text}" if argument.required and argument.option_strings else text
    )


def _old_names():
    pairs = [*OLD_COMMANDS.items()]
    for command, flags in OLD_FLAGS.items():
        pairs += [(f"{command} {old}", f"{command} {flags[old]}") for old in flags]
    pairs = [(old.replace("_", "-"), new.replace("_", "-")) for old, new in pairs]
    for old, new in OLD_ROLES.items():
        pairs.append((f"set-role USER {old}", f"set-role USER {new}"))
    for old, route in OLD_ROUTES.items():
        pairs.append((f"/api/v1/{old}", f"/api/v1/{route.path}"))
    pairs += _old_pages()
    return _table(("old", "current"), ((f"`{old}`", f"`{new}`") for old, new in pairs))


def _old_pages():
    from clusters.web.old_paths import OLD_PATHS
    from clusters.web.urls import urlpatterns  # needs django.setup()

    current = {each.name: str(each.pattern) for each in urlpatterns}
    return [
        [re.sub(r"<\w+:(\w+)>", r"{\1}", f"/{route}") for route in (old, current[name])]
        for name, old in OLD_PATHS.items()
    ]


if __name__ == "__main__":
    os.environ |= {"DJANGO_SETTINGS_MODULE": "etcdpanel.settings", "LC_ALL": "C.UTF-8"}
    django.setup()
    PAGE.write_text(render(PAGE.read_text(encoding="utf-8")), encoding="utf-8")
