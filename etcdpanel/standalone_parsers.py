"""The parsers of the commands that run without Django."""

from argparse import REMAINDER, ArgumentParser, RawDescriptionHelpFormatter
from collections.abc import Collection

from clusters.core.printed_commands import with_program
from etcdpanel.help_page import SERVER_COMMANDS, STANDALONE_COMMANDS, get_translator
from etcdpanel.invocation import find_program
from etcdpanel.up.__main__ import add_address_options

_ETCDCTL_EXAMPLES = """\
Examples:
  etcdpanel etcdctl shop put hello world
  etcdpanel etcdctl --as app shop get /app/ --prefix
"""
_COMPLETION_EXAMPLES = """\
Examples:
  etcdpanel completion bash >> ~/.bashrc
  etcdpanel completion zsh >> ~/.zshrc
  etcdpanel completion fish > ~/.config/fish/completions/etcdpanel.fish
"""


def build_etcdctl_parser() -> ArgumentParser:
    _ = get_translator()
    parser = _new_parser("etcdctl", _ETCDCTL_EXAMPLES)
    parser.add_argument(
        "--as",
        dest="etcd_user",
        metavar="USER",
        help=_("etcd user that the certificate names (default: panel-YOURNAME)"),
    )
    parser.add_argument(
        "--minutes",
        type=int,
        metavar="N",
        help=_("lifetime of the certificate (default 10, at most 60)"),
    )
    parser.add_argument("--url", help=_("address of a remote panel"))
    parser.add_argument("name", help=_("name of the cluster"))
    parser.add_argument(
        "arguments", nargs=REMAINDER, help=_("passed to etcdctl unchanged")
    ).required = False
    return parser


def build_completion_parser(shells: Collection[str]) -> ArgumentParser:
    parser = _new_parser("completion", _COMPLETION_EXAMPLES)
    parser.add_argument("shell", choices=list(shells), help=", ".join(shells))
    return parser


def build_server_parser(name: str) -> ArgumentParser:
    parser = _new_parser(name)
    if name == "web":
        add_address_options(parser)
    elif name == "write-deploy-files":
        _ = get_translator()
        parser.add_argument("folder", metavar="FOLDER", help=_("a new or empty folder"))
    return parser


def _new_parser(name: str, examples: str | None = None) -> ArgumentParser:
    summary = (STANDALONE_COMMANDS | SERVER_COMMANDS).get(name)
    return ArgumentParser(
        prog=f"etcdpanel {name}",
        description=summary and get_translator()(summary),
        epilog=examples and with_program(examples, find_program()),
        formatter_class=RawDescriptionHelpFormatter,
        allow_abbrev=False,
    )
