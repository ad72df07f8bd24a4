"""Every `etcdpanel` command and flag that a message or a page names exists."""

import ast
import re
from functools import cache
from pathlib import Path

import pytest
from django.core.management import get_commands

from etcdpanel.completion.parsers import describe_commands

pytestmark = pytest.mark.quick

ROOT = Path(__file__).resolve().parent.parent
# A command line ends where the sentence, a quote, a tag or the pipeline goes on.
COMMAND_LINE = re.compile(
    r"(?<![\w/.-])etcdpanel +([a-z][a-z_-]*)((?:(?![.,:;] )[^\n)`”<|])*)"
)
# A row of a table of command lines, to which the program's name is added later.
TEMPLATE = re.compile(r"[a-z]+(-[a-z]+)+ \{(name|act)\b")
FLAG = re.compile(r"(?<![\w-])--[a-z][a-z-]*")
# Words that follow the product's name in prose.
PROSE = {
    *("administration", "and", "answers", "are", "cannot", "discovery", "does"),
    *("for", "if", "lines"),
}
# The options after this command are another program's.
PASSES_OPTIONS_ON = "etcdctl"
commands = cache(describe_commands)


def read_text(node):
    """Return a literal's text, also of an f-string or a list of arguments."""
    match node:
        case ast.Constant(value=str(text)):
            return f"etcdpanel {text}" if TEMPLATE.match(text) else text
        case ast.JoinedStr(values=parts):
            return "".join(read_text(part) or "VALUE" for part in parts)
        case ast.List(elts=[ast.Constant(value="etcdpanel"), *words]):
            return join_arguments(words)
        case ast.Call(func=ast.Attribute(attr="command_line"), args=words):
            return join_arguments(words)
    return ""


def join_arguments(words):
    return " ".join(["etcdpanel", *(read_text(word) or "VALUE" for word in words)])


def read_messages(source):
    tree = ast.parse(source)
    docstrings = {node.value for node in ast.walk(tree) if isinstance(node, ast.Expr)}
    return [
        read_text(node)
        for node in ast.walk(tree)
        if not (isinstance(node, ast.Constant) and node in docstrings)
    ]


def find_unknown(text):
    """Yield the commands in a text that do not exist, and the flags that they lack."""
    for word, rest in COMMAND_LINE.findall(text):
        name = word.replace("_", "-")
        if name in PROSE or name == PASSES_OPTIONS_ON:
            continue
        if name not in commands() and name.replace("-", "_") not in get_commands():
            yield name
            continue
        arguments = commands()[name]["arguments"] if name in commands() else []
        known = {flag for each in arguments for flag in each["flags"]}
        yield from (
            f"{name} {flag}" for flag in FLAG.findall(rest) if flag not in known
        )


def test_messages_and_pages_name_only_commands_and_flags_that_exist():
    sources = [*ROOT.glob("clusters/**/*.py"), *ROOT.glob("etcdpanel/**/*.py")]
    texts = {
        path: source if path.suffix == ".html" else "\n".join(read_messages(source))
        for path in (*sources, *ROOT.glob("templates/**/*.html"))
        if re.search('etcdpanel[ "]|command_line', source := path.read_text("utf-8"))
    }
    assert sum(len(COMMAND_LINE.findall(text)) for text in texts.values()) > 50
    unknown = {
        (str(path.relative_to(ROOT)), each)
        for path, text in texts.items()
        for each in find_unknown(text)
    }
    assert unknown == set()


@pytest.mark.parametrize(
    ("source", "unknown"),
    [
        ('say("Run etcdpanel restart-member {a} {b} --wait. Or use --other.")', []),
        ('say("Run (etcdpanel revive-member {a}).")', ["revive-member"]),
        ('"free-space {name} --force"', ["free-space --force"]),
        ('f"etcdpanel free-space {name} --force"', ["free-space --force"]),
        ('["etcdpanel", "free-space", name, "--force"]', ["free-space --force"]),
        ('self.command_line("free_space", name, "--force")', ["free-space --force"]),
    ],
)
def test_the_check_reads_each_way_of_naming_a_command(source, unknown):
    text = "\n".join(read_messages(f"message = {source}"))
    assert sorted(set(find_unknown(text))) == unknown
