"""`etcdpanel run | demo | stop | demo-clean`, also as `python -m etcdpanel.up`."""

import os
import sys
from argparse import SUPPRESS, ArgumentParser, Namespace

from etcdpanel.overview import PANEL, translator
from etcdpanel.pipes import outlive_readers
from etcdpanel.up.console import BAD_SETTING, LaunchError, complain

# What starts a panel may say where it listens; a variable says it for good.
OPTIONS = {"port": "ETCDPANEL_PORT", "bind": "ETCDPANEL_BIND"}


def parser() -> ArgumentParser:
    translate = translator()
    whole = ArgumentParser(prog="etcdpanel")
    commands = whole.add_subparsers(dest="command", metavar="COMMAND", required=True)
    for name, summary in PANEL.items():
        words = translate(summary)
        one = commands.add_parser(name, help=words, description=words)
        if name == "stop":
            continue
        for option, variable in OPTIONS.items():
            one.add_argument(f"--{option}", help=f"instead of {variable}")
        if name == "run":
            one.add_argument("--report-to", type=int, help=SUPPRESS)
    return whole


def call(given: Namespace) -> None:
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
        call(parser().parse_args(words))
    except LaunchError as error:
        complain(error.full_message())
        return error.code
    except Exception as error:
        # Known by name, for only Django can name the class.
        if type(error).__name__ != "ImproperlyConfigured":
            raise
        complain(str(error))
        return BAD_SETTING
    return 0


if __name__ == "__main__":
    outlive_readers()
    sys.exit(main(sys.argv[1:]))
