"""Define command-line arguments and parse them into a cluster request."""

import re
from argparse import BooleanOptionalAction, Namespace
from argparse import _ActionsContainer as ActionsContainer
from collections.abc import Mapping, Sequence
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.core.byte_order import decode_marked
from clusters.core.errors import Problem, SpecError
from clusters.core.etcd.option_input import (
    collect_options,
    is_flag,
    is_switch,
    option_name,
    option_value,
    unwrap,
)
from clusters.core.etcd.option_text import split_options
from clusters.core.provisioning.defaults import new_cluster_request
from clusters.core.provisioning.fields import (
    CLUSTER_FIELDS,
    DISCOVERY_FIELDS,
    PEM_KINDS,
    FieldKind,
    RequestField,
)
from clusters.core.request import ClusterRequest, DiscoveryRequest
from clusters.core.text import say
from clusters.management.files import read_file_head
from clusters.queries.texts import translate

_REPEATED = (
    FieldKind.TEXTS,
    FieldKind.NUMBERS,
    FieldKind.ALIASES,
    FieldKind.LABELS,
)
# The sections of `--help` below the everyday options, with their request fields.
_GROUPS = {
    gettext_noop("names and addresses"): (
        *("cluster_token", "member_names", "member_aliases", "advertised_hosts"),
        *("client_ports", "peer_ports", "bind_address"),
    ),
    gettext_noop("with TLS"): ("server_names", "ca_certificate", "ca_key"),
    gettext_noop("on Docker hosts"): ("image", "memory", "cpus", "labels", "network"),
    gettext_noop("how members find each other"): ("bootstrap", "extra_members"),
}


def add_request_arguments(parser: CommandParser) -> None:
    parser.add_argument("name", help=translate(CLUSTER_FIELDS["name"].help))
    groups: dict[str, ActionsContainer] = {}
    for title, names in _GROUPS.items():
        groups |= dict.fromkeys(names, parser.add_argument_group(_(title)))
    for name, row in CLUSTER_FIELDS.items():
        if name != "name":
            add_argument(groups.get(name, parser), row)
    for row in DISCOVERY_FIELDS.values():
        add_argument(groups["bootstrap"], row)
    parser.add_argument(
        "--option",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help=_("an etcd option (repeatable)"),
    )


def add_argument(parser: ActionsContainer, row: RequestField) -> None:
    """Add the option for one request field; list fields are repeatable."""
    help_text = translate(row.help)
    if row.kind == FieldKind.FLAG and row.default:
        parser.add_argument(
            row.option,
            action=BooleanOptionalAction,
            default=row.default,
            help=_("%s Default: on.") % help_text,
        )
        return
    if row.kind == FieldKind.FLAG:
        parser.add_argument(row.option, action="store_true", help=help_text)
        return
    kwargs: dict[str, Any] = {"default": row.default, "metavar": row.metavar}
    if row.kind in _REPEATED:
        help_text = _("%s Repeatable.") % help_text
        kwargs |= {"default": [], "action": "append"}
    if row.kind in {FieldKind.NUMBER, FieldKind.NUMBERS}:
        kwargs["type"] = int
    parser.add_argument(row.option, help=help_text.replace("%", "%%"), **kwargs)


def parse_fields(args: Namespace, rows: Mapping[str, RequestField]) -> dict[str, Any]:
    """Return the parsed arguments keyed by request field name."""
    return {name: _field_value(args, row) for name, row in rows.items()}


def _field_value(args: Namespace, row: RequestField) -> Any:
    value = getattr(args, row.option.lstrip("-").replace("-", "_"))
    if row.kind == FieldKind.ALIASES:
        return _parse_aliases(value)
    if row.kind == FieldKind.LABELS:
        return parse_label_pairs(value)
    if row.kind in PEM_KINDS and value:
        return _read_pem_file(value, row)
    return tuple(value) if row.kind in _REPEATED else value


def _read_pem_file(path: str, row: RequestField) -> str:
    if "-----BEGIN" in path:  # the error about a missing file would repeat the key
        text = say("Give the path of a file, not its contents.")
    else:
        content = read_file_head(path, field=row.name, max_bytes=row.max_length + 1)
        if content.strip() and len(content) <= row.max_length:
            return decode_marked(content)
        text = say(
            "{path} is empty or has more than {most} bytes.",
            path=path[:200],
            most=row.max_length,
        )
    raise SpecError([Problem(field=row.name, code="file_unreadable", text=text)])


def parse_cluster_request(args: Namespace) -> ClusterRequest:
    return new_cluster_request(
        **parse_fields(args, CLUSTER_FIELDS),
        options=parse_option_pairs(args.option),
        discovery=DiscoveryRequest(**parse_fields(args, DISCOVERY_FIELDS)),
    )


def _parse_aliases(pairs: Sequence[str]) -> dict[str, tuple[str, ...]]:
    """Parse member aliases such as `etcd1=store`."""
    names: dict[str, tuple[str, ...]] = {}
    for pair in pairs:
        member, equals, alias = pair.partition("=")
        if not equals:
            text = say("Write MEMBER=NAME instead of {words}.", words=pair[:60])
            problem = Problem(field="member_aliases", code="not_a_pair", text=text)
            raise SpecError([problem])
        names[member] = (*names.get(member, ()), alias)
    return names


def parse_label_pairs(pairs: Sequence[str]) -> dict[str, str]:
    """Parse container labels such as `team=payments`."""
    split = (pair.partition("=") for pair in pairs)
    return {name: value for name, _equals, value in split}


def parse_option_pairs(pairs: Sequence[str]) -> dict[str, str | int | bool]:
    """Parse options such as `heartbeat-interval=100`; the action validates them."""
    if not all(map(str.strip, pairs)):
        text = say("Write KEY=VALUE instead of {words}.", words='""')
        raise SpecError([Problem(field="option", code="not_a_pair", text=text)])
    if any(re.fullmatch(r"(#|;|//)\S*", word) for word in pairs):
        text = say(
            "The shell split a comment into words, which could be read as options. "
            'Quote the text: --option="$(cat FILE)".'
        )
        raise SpecError([Problem(field="option", code="not_a_pair", text=text)])
    options = collect_options(split_options("\n".join(pairs)))
    return {name: value for name, value in options.items() if value is not None}


def rewrite_etcd_flags(argv: Sequence[str], *, creates: bool = False) -> list[str]:
    """Turn `--max-wals=3` and `--max-wals 3` into a final `--option=max_wals=3`.

    Refused flags are included, so that they get their reason. Registering the flags
    with argparse would make abbreviations such as `--me` ambiguous.
    """
    rest, options = list(argv), []
    result: list[str] = []
    while rest and rest[0] != "--":
        argument = rest.pop(0)
        flag, equals, value = argument.partition("=")
        name, following = option_name(flag), rest[0] if rest else "--"
        is_own = creates and _is_create_flag(flag, value or following, argv)
        if flag == "--name" and " " in "".join(argv[1:2]):
            # After NOUN VERB, it gives the cluster unless the first argument does.
            is_own = not _starts_with_cluster(argv)
        if is_own or not (unwrap(flag).startswith("-") and is_flag(name)):
            result.append(argument)
            continue
        if not equals and _is_value(name, following, result):
            equals, value = "=", rest.pop(0)
        elif not equals and is_switch(name):
            equals, value = "=", "true"
        if result[-1:] == ["--option"]:
            result.pop()
        options.append(f"--option={name}{equals}{value}")
    return [*result, *options, *rest]


def _is_value(name: str, word: str, before: Sequence[str]) -> bool:
    """Return whether the next word is the value. A cluster may be named `on`."""
    if not is_switch(name):
        return not word.startswith("--")
    return _starts_with_cluster(before) and isinstance(option_value(name, word), bool)


def _starts_with_cluster(argv: Sequence[str]) -> bool:
    return any(not word.startswith("-") for word in argv[2:3])


def _is_create_flag(flag: str, value: str, argv: Sequence[str]) -> bool:
    """Return whether a create means its own flag by a name that etcd has too."""
    if flag == "--name":  # abbreviates --name-server, which needs --bootstrap
        has_mode = any(word.startswith("--bo") for word in argv)
        return has_mode and bool(re.fullmatch(r"[\d.,]+|.*:.*", value))
    return any(flag == row.option for row in DISCOVERY_FIELDS.values())
