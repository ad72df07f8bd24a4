"""Write docs/reference/command-line.md from the commands' parsers; `make docs` runs it.

Text between `<!-- generated -->` and `<!-- end -->` is replaced. The rest is written by
hand and kept: the introduction, and the notes below each command. An argument that has
a row in the introduction is not described again.
"""

import argparse
import os
import re
import textwrap
from itertools import groupby, product
from operator import itemgetter
from pathlib import Path

import django
from django.core.management import load_command_class

from clusters.core.command_lookup import find_verbs, get_module, to_current_words
from clusters.core.command_names import NOUNS, RENAMED_FLAGS, TOP_LEVEL
from clusters.core.old_names import OLD_COMMANDS, OLD_FLAGS, OLD_ROLES, OLD_ROUTES
from clusters.management.verb_arguments import OWNER
from etcdpanel.help_page import NOUN_TITLES
from tests.promises.stored import read_recording

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/command-line.md"
BEGIN, END = "<!-- generated -->", "<!-- end -->"
WIDTH = 120
DJANGO_FLAGS = {"--help", "--skip-checks"}
# 0.5.0, the last release without `NOUN VERB`
OLD_RELEASE = "command-line-f4805ff6"
SECTIONS = {"": TOP_LEVEL} | {
    noun: [f"{noun} {verb}" for verb in verbs] for noun, verbs in NOUNS.items()
}


def render(page):
    """Return the page with its generated parts brought up to date."""
    head, _, rest = page.partition("\n## Commands\n")
    commands, _, tail = rest.partition("\n## Old names\n")
    section = rf"(?ms)^### ([^\n]+)\n.*?{END}\n(.*?)(?=^##|\Z)"
    notes = dict(re.findall(section, commands))
    common = re.findall(r"(?m)^\| `(--[a-z-]+|[A-Z]+)", head)
    parts = [head.rstrip(), "## Commands", _generated(_index())]
    for noun, names in SECTIONS.items():
        title = NOUN_TITLES[noun]
        parts.append(f"## {noun}\n\n{title}." if noun else f"## {title}")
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


def _index():
    rows = (
        (f"[{noun}](#{noun})" if noun else "none", ", ".join(map(_link, names)))
        for noun, names in SECTIONS.items()
    )
    return _table(("noun", "commands"), rows)


def _link(name):
    return f"[{name}](#{name.replace(' ', '-')})"


def create_parser(name):
    command = load_command_class("clusters", get_module(name))
    return command.create_parser("etcdpanel", name)


def _command(name, common):
    parser = create_parser(name)
    arguments = [
        each
        for each in parser._actions
        if each.help != argparse.SUPPRESS and not DJANGO_FLAGS & {*each.option_strings}
    ]
    arguments.sort(key=lambda each: bool(each.option_strings))
    flags = {flag for each in arguments for flag in each.option_strings}
    text = f"{' or '.join(_synopses(parser, arguments))}: {parser.description}"
    if shared := [f"`{flag}`" for flag in common if flag in flags - {"--json"}]:
        text += f" Takes {', '.join(shared)}."
    rows = [
        (f"`{_usage(each)}`", _help(each))
        for each in arguments
        if _usage(each).split()[0] not in common
        and each.help != "name of the cluster"
        and each.dest != OWNER
    ]
    parts = [textwrap.fill(text, WIDTH, break_on_hyphens=False)]
    if rows:
        parts.append(_table(("argument", "meaning"), rows))
    return "\n\n".join(parts)


def _synopses(parser, arguments):
    """Yield a command line for each choice among the required arguments."""
    groups = parser._mutually_exclusive_groups
    choices = [group._group_actions for group in groups if group.required]
    always = {each for each in arguments if each.required or not each.option_strings}
    always.difference_update(*choices)
    for chosen in product(*choices):
        words = (
            _usage(each).strip("[]") if each in chosen else _usage(each)
            for each in arguments
            if each in always or each in chosen
        )
        yield f"`{_join(parser.prog, *words)}`"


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
    released = read_recording(OLD_RELEASE)["commands"]
    pairs = [pair for each in released.items() for pair in _old_spellings(*each)]
    pairs.append(("set-role USER ROLE", "user set USER --role ROLE"))
    for old, new in OLD_ROLES.items():
        pairs.append((f"set-role USER {old}", f"user set USER --role {new}"))
    pairs.sort()
    for old, route in OLD_ROUTES.items():
        pairs.append((f"/api/v1/{old}", f"/api/v1/{route.path}"))
    pairs += _old_pages()
    rows = (
        (f"`{old}`", ", ".join(f"`{new}`" for _, new in group))
        for old, group in groupby(pairs, key=itemgetter(0))
    )
    return _table(("old", "current"), rows)


def _old_spellings(module, released_flags):
    """Yield a module's name and flags, each with its current form."""
    old = module.replace("_", "-")
    if module in OLD_COMMANDS:
        yield old, to_current_words(module, [])[0]
    for name, verb in find_verbs(module).items():
        flag, _, value = (verb.first or verb.last).partition(" ")
        if flag not in released_flags:
            flag = value = ""
        choice = "…" if verb.implies.isalpha() else ""
        yield (
            _join(old, choice, verb.implies, flag, value),
            _join(name, verb.last and "…", value),
        )
    for flag, new in (
        OLD_FLAGS.get(module, {}) | RENAMED_FLAGS.get(module, {})
    ).items():
        name, *words = to_current_words(module, ["", new])
        yield f"{old} {flag}", _join(name, *words)


def _join(*words):
    return " ".join(filter(None, words))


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
