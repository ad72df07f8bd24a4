"""etcdctl's connection flags as command-line arguments."""

from argparse import SUPPRESS, Namespace
from collections.abc import Mapping
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.core.compose.decoding import decode
from clusters.core.errors import Problem, SpecError
from clusters.core.external import etcdctl_flags as flags
from clusters.core.external.request import CA_TOO_LONG, MAX_PEM_LENGTH
from clusters.core.text import say
from clusters.management.files import read_file_head
from clusters.management.prompts import add_accept, read_password


def add_connection_arguments(parser: CommandParser) -> None:
    parser.add_argument("name", help=_("name of the cluster"))
    add_etcdctl_arguments(parser)
    parser.add_argument("--via", metavar="HOST", help=_("SSH host to tunnel through"))
    add_accept(parser)
    parser.add_argument(
        "--dry-run",
        action="store_true",
        help=_("print what the panel finds and save nothing"),
    )


def add_etcdctl_arguments(parser: CommandParser) -> None:
    documented = {
        "endpoints": ("URLS", _("client URLs, separated by commas")),
        "ca": ("FILE", _("CA certificate that signed the members' certificates")),
        "certificate": ("FILE", _("client certificate")),
        "key": ("FILE", _("private key of the client certificate")),
        "user": ("NAME", _("etcd user, or NAME:PASSWORD")),
        "password": (
            "PASSWORD",
            _("without it, the password is read from a prompt or standard input"),
        ),
    }
    for setting, spellings in flags.FLAGS.items():
        options: dict[str, Any] = {"dest": setting}
        if setting == "endpoints":
            options["action"] = "append"
        metavar, help_text = documented.get(setting, (None, SUPPRESS))
        parser.add_argument(spellings[0], metavar=metavar, help=help_text, **options)
        for spelling in spellings[1:]:
            parser.add_argument(spelling, help=SUPPRESS, **options)
    parser.add_argument("--write-out", help=SUPPRESS)
    parser.add_argument(
        "--metrics-url",
        action="append",
        dest="metrics_urls",
        metavar="[ENDPOINT=]URL",
        help=_("where a member serves /metrics, if not at its endpoint; repeatable"),
    )
    parser.add_argument(
        "--server-name",
        metavar="NAME",
        help=_("name in the members' certificates, if not the endpoints' address"),
    )


def read_connection(
    args: Namespace, environment: Mapping[str, str], *, keeps_mark: bool = False
) -> dict[str, Any]:
    """Return the given request fields; a flag overrides its ETCDCTL_* variable."""
    values = {
        name: getattr(args, name) for name in (*flags.FLAGS, "via", "server_name")
    }
    if args.endpoints:
        values["endpoints"] = ",".join(args.endpoints)
    given: dict[str, Any] = flags.read_variables(environment)
    if args.user is not None and (":" in args.user or not args.user):
        given.pop("password", None)  # the variable belongs to another login
    given |= {name: value for name, value in values.items() if value is not None}
    if problems := flags.unsupported_flags(given):
        raise SpecError(problems)
    for name in ("skip_verify", "discovery_srv"):
        given.pop(name, None)
    if args.metrics_urls is not None:
        given["metrics_urls"] = tuple(args.metrics_urls)
    if "endpoints" in given:
        given["endpoints"] = flags.split_endpoints(given["endpoints"])
    given |= {n: _read_pem(given[n], n) for n in flags.FILE_SETTINGS if given.get(n)}
    if given.get("user"):
        user, password = flags.split_login(given["user"], given.get("password", ""))
        password = password or read_password(user, keeps_mark=keeps_mark)
        given |= {"user": user, "password": password}
    return given


def _read_pem(path: str, field: str) -> str:
    if "-----BEGIN" in path:  # the error about a missing file would repeat the key
        text = say("Give the path of a file, not its contents.")
    else:
        content = read_file_head(path, field=field, max_bytes=MAX_PEM_LENGTH + 1)
        if content.strip() and len(content) <= MAX_PEM_LENGTH:
            return decode(content)
        text = say(
            "{path} is empty or has more than {most} bytes.",
            path=path[:200],
            most=MAX_PEM_LENGTH,
        )
        if field == "ca" and content.strip():
            text = CA_TOO_LONG
    raise SpecError([Problem(field=field, code="file_unreadable", text=text)])
