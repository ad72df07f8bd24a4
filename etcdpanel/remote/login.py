"""`etcdpanel login` and `etcdpanel logout`."""

import argparse
import os
import sys
from pathlib import Path

from clusters.core.byte_order import without_mark
from clusters.management.terminal.keyboard import getpass
from etcdpanel.remote.connection import Connection
from etcdpanel.remote.errors import usage_error
from etcdpanel.remote.selection import environment_target, has_local_home
from etcdpanel.remote.target import (
    Target,
    load_logins,
    logins_path,
    normalize_url,
    save_logins,
)
from etcdpanel.up.console import say


def build_login_parser(program: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog=f"{program} login",
        description="Save an API token for a remote panel. The token is read from "
        "ETCDPANEL_TOKEN, a prompt or standard input. Without a URL, check the saved "
        "logins.",
    )
    parser.add_argument("url", nargs="?", help="such as https://panel.example.com")
    parser.add_argument(
        "--ca-file", metavar="FILE", help="certificate of a private CA (PEM)"
    )
    parser.add_argument(
        "--allow-http",
        action="store_true",
        help="send the token to another machine without encryption",
    )
    return parser


def login(program: str, arguments: list[str]) -> int:
    args = build_login_parser(program).parse_args(arguments)
    logins = load_logins()
    if args.url is None:
        return _show_logins(program, list(logins.targets.values()))
    given = environment_target(normalize_url(args.url))
    ca_file = args.ca_file or given.ca_file
    target = given._replace(
        ca_file=str(Path(ca_file).absolute()) if ca_file else "",
        allow_http=args.allow_http or given.allow_http,
    )
    Connection(target._replace(token="unused"))  # noqa: S106 (fail before the prompt)
    target = target._replace(token=given.token or _read_token(target.url))
    user = _read_user(target)
    logins.targets.pop(target.url, None)
    logins.targets[target.url] = target
    save_logins(logins)
    say(f"Logged in to {target.url} as {user}. The token is saved in {logins_path()}.")
    if os.environ.get("ETCDPANEL_URL"):
        say("ETCDPANEL_URL is set, and decides which panel commands use.")
    elif has_local_home():
        say(
            "This machine has its own panel, which commands still use. For the remote "
            f"one, add: --url {target.url}"
        )
    return 0


def build_logout_parser(program: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog=f"{program} logout",
        description="Remove a saved login. Its token stays valid until it is revoked.",
    )
    parser.add_argument("url", nargs="?", help="default: the latest login")
    return parser


def logout(program: str, arguments: list[str]) -> int:
    args = build_logout_parser(program).parse_args(arguments)
    logins = load_logins()
    target = logins.targets.get(normalize_url(args.url)) if args.url else logins.latest
    if target is None:
        say("There is no such login.")
        return 0
    del logins.targets[target.url]
    save_logins(logins)
    say(f"Logged out of {target.url}. The token stays valid until it is revoked.")
    if logins.latest is not None:
        say(f"The latest login is now {logins.latest.url}.")
    return 0


def _show_logins(program: str, targets: list[Target]) -> int:
    if not targets:
        raise usage_error("There is no saved login.", f"Run: {program} login URL")
    for target in targets:
        say(target.url + (" (latest)" if target is targets[-1] else ""))
    say(f"Logged in to {targets[-1].url} as {_read_user(targets[-1])}.")
    return 0


def _read_token(url: str) -> str:
    from clusters.management.terminal.local import read_input_line

    try:
        is_typed = sys.stdin.isatty()
        token = (
            getpass(f"API token for {url}: ")
            if is_typed
            else without_mark(read_input_line())
        )
    except EOFError, UnicodeDecodeError:
        token = ""
    if not token.strip():
        raise usage_error(
            "No API token was given.",
            "Create one on the panel's page of API tokens, or with "
            "`etcdpanel token create`.",
        )
    return token.strip()


def _read_user(target: Target) -> str:
    connection = Connection(target)
    user = connection.read().get("user")
    if not isinstance(user, str):
        raise connection.no_panel_error(200)
    return user
