"""`etcdpanel run | demo | stop | demo-clean`, also as `python -m etcdpanel.up`."""

import os
import sys
from argparse import SUPPRESS, ArgumentParser, Namespace

from etcdpanel.help_page import PANEL_COMMANDS, get_translator
from etcdpanel.pipes import run_with_streams
from etcdpanel.up.console import EXIT_BAD_SETTING, LaunchError, print_error

# These options override their environment variables for one run.
OPTIONS = {"port": "ETCDPANEL_PORT", "bind": "ETCDPANEL_BIND"}


def build_parser() -> ArgumentParser:
    translate = get_translator()
    root_parser = ArgumentParser(prog="etcdpanel")
    commands = root_parser.add_subparsers(
        dest="command", metavar="COMMAND", required=True
    )
    for name, summary in PANEL_COMMANDS.items():
        description = translate(summary)
        subparser = commands.add_parser(name, help=description, description=description)
        if name == "stop":
            continue
        add_address_options(subparser)
        if name == "run":
            subparser.add_argument("--report-to", type=int, help=SUPPRESS)
    return root_parser


def add_address_options(parser: ArgumentParser) -> None:
    for option, variable in OPTIONS.items():
        parser.add_argument(f"--{option}", help=f"instead of {variable}")


def apply_address_options(options: Namespace) -> None:
    for option, variable in OPTIONS.items():
        if value := getattr(options, option, None):
            os.environ[variable] = value


def dispatch(options: Namespace) -> None:
    apply_address_options(options)
    match options.command:
        case "run":
            from etcdpanel.up.run import run

            run(report_to=options.report_to)
        case "stop":
            from etcdpanel.up.background import stop

            stop()
        case "demo":
            from etcdpanel.up.demo import demo

            demo()
        case _:  # demo-clean
            from etcdpanel.up.demo import clean

            clean()


def main(args: list[str]) -> int:
    # Accept underscores as well as hyphens, like all other commands.
    args = [word.replace("_", "-") for word in args[:1]] + args[1:]
    try:
        dispatch(build_parser().parse_args(args))
    except LaunchError as error:
        print_error(error.full_message())
        return error.code
    except Exception as error:
        # Compared by name, to avoid importing Django.
        if type(error).__name__ != "ImproperlyConfigured":
            raise
        print_error(str(error))
        return EXIT_BAD_SETTING
    return 0


if __name__ == "__main__":
    sys.exit(run_with_streams(lambda: main(sys.argv[1:])))
