"""`etcdpanel run | demo | stop | demo-clean`, also as `python -m etcdpanel.up`."""

import os
import sys
from argparse import SUPPRESS, ArgumentParser, Namespace

from etcdpanel.overview import PANEL_COMMANDS, get_translator
from etcdpanel.pipes import ignore_broken_pipes
from etcdpanel.up.console import EXIT_BAD_SETTING, LaunchError, print_error

# What starts a panel may say where it listens; a variable says it for good.
OPTIONS = {"port": "ETCDPANEL_PORT", "bind": "ETCDPANEL_BIND"}


def build_parser() -> ArgumentParser:
    translate = get_translator()
    whole = ArgumentParser(prog="etcdpanel")
    commands = whole.add_subparsers(dest="command", metavar="COMMAND", required=True)
    for name, summary in PANEL_COMMANDS.items():
        words = translate(summary)
        one = commands.add_parser(name, help=words, description=words)
        if name == "stop":
            continue
        for option, variable in OPTIONS.items():
            one.add_argument(f"--{option}", help=f"instead of {variable}")
        if name == "run":
            one.add_argument("--report-to", type=int, help=SUPPRESS)
    return whole


def dispatch(given: Namespace) -> None:
    for option, variable in OPTIONS.items():
        if value := getattr(given, option, None):
            os.environ[variable] = value
    match given.command:
        case "run":
            from etcdpanel.up.run import run

            run(report_to=given.report_to)
        case "stop":
            from etcdpanel.up.background import stop

            stop()
        case "demo":
            from etcdpanel.up.demo import demo

            demo()
        case _:  # demo-clean
            from etcdpanel.up.demo import clean

            clean()


def main(words: list[str]) -> int:
    # Both spellings, as of all commands.
    words = [word.replace("_", "-") for word in words[:1]] + words[1:]
    try:
        dispatch(build_parser().parse_args(words))
    except LaunchError as error:
        print_error(error.full_message())
        return error.code
    except Exception as error:
        # Known by name, for only Django can name the class.
        if type(error).__name__ != "ImproperlyConfigured":
            raise
        print_error(str(error))
        return EXIT_BAD_SETTING
    return 0


if __name__ == "__main__":
    ignore_broken_pipes()
    sys.exit(main(sys.argv[1:]))
