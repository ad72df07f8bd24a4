"""`etcdpanel completion SHELL`, and `etcdpanel __complete`, which its scripts call."""

import sys
from collections.abc import Sequence

from etcdpanel.completion.candidates import find_candidates
from etcdpanel.completion.cluster_names import list_cluster_names
from etcdpanel.completion.command_table import load_command_table


def print_script(args: Sequence[str]) -> int:
    from etcdpanel.completion.scripts import SCRIPTS
    from etcdpanel.standalone_parsers import build_completion_parser

    shell = build_completion_parser(SCRIPTS).parse_args(args).shell
    load_command_table()  # so that the first key press does not wait for it
    sys.stdout.write(SCRIPTS[shell])
    return 0


def print_candidates(words: Sequence[str]) -> int:
    found = find_candidates(words, load_command_table(), list_cluster_names)
    if found.is_path:
        sys.stdout.write(":path\n")
    sys.stdout.writelines(f"{word}\t{text}\n" for word, text in found.words.items())
    return 0
