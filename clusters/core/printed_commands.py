"""The `etcdpanel …` lines in a text, for a reader whose shell has no such command."""

import re

from clusters.core.command_names import NOUNS, TOP_LEVEL

PROGRAM = "etcdpanel"
# The first words of the commands that the project adds to those of the app
_OTHER_WORDS = (
    *("run", "demo", "stop", "demo-clean", "login", "logout", "completion", "etcdctl"),
    *("prepare", "web", "worker", "scheduler", "write-deploy-files", "help"),
    *("createsuperuser", "changepassword", "axes-reset-username", "--url", "--version"),
)
_WORDS = "|".join((*NOUNS, *TOP_LEVEL, *_OTHER_WORDS))
# Wrapped text can have a line break after the program.
_PROGRAM = re.compile(
    rf"(?<![\w./=-])(?<!-A ){PROGRAM}(?=(?: |\n *)(?:{_WORDS})(?![\w-]))", re.ASCII
)


def has_commands(text: str) -> bool:
    return _PROGRAM.search(text) is not None


def with_program(text: str, program: str) -> str:
    """Begin each command line with `program`. Never pass keys, values or files."""
    return text if program == PROGRAM else _PROGRAM.sub(lambda _: program, text)
