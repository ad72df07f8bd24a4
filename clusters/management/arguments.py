"""Define command-line arguments and parse them into a cluster request."""

from argparse import Namespace
from argparse import _ActionsContainer as ActionsContainer
from collections.abc import Mapping, Sequence
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.core.errors import Problem, SpecError
from clusters.core.etcd.flag_releases import FORMER_NAMES, as_flag
from clusters.core.etcd.option_input import option_name, option_value
from clusters.core.etcd.options import ALL_OPTIONS, OptionKind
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
        *("cluster_token", "member_names", "member_aliases"),
        *("client_ports", "peer_ports", "bind_address"),
    ),
    gettext_noop("with --tls"): ("server_names", "ca_certificate", "ca_key"),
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
            return content.decode(errors="replace")
        text = say(
            "{path} is empty or has more than {most} bytes.",
            path=path[:200],
            most=row.max_length,
        )
    raise SpecError([Problem(field=row.name, code="file_unreadable", text=text)])


def parse_cluster_request(args: Namespace) -> ClusterRequest:
    return ClusterRequest(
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
    options = {}
    for pair in pairs:
        key, equals, value = pair.partition("=")
        if not equals:
            text = say("Write KEY=VALUE instead of {words}.", words=pair[:60])
            raise SpecError([Problem(field="option", code="not_a_pair", text=text)])
        name = option_name(key.strip().lstrip("-").replace("-", "_"))
        options[name] = option_value(name, value.strip())
    return options


def rewrite_etcd_flags(argv: Sequence[str]) -> list[str]:
    """Turn `--max-wals=3` and `--max-wals 3` into `--option=max_wals=3`.

    Registering the flags with argparse would make abbreviations such as `--me`
    ambiguous.
    """
    names = {option.flag: option for option in ALL_OPTIONS.values()}
    names |= {as_flag(old): ALL_OPTIONS[name] for name, old in FORMER_NAMES.items()}
    rest, result = list(argv), []
    while rest and rest[0] != "--":
        argument = rest.pop(0)
        flag, equals, value = argument.partition("=")
        if (option := names.get(flag)) is None:
            result.append(argument)
            continue
        if not equals and option.kind == OptionKind.BOOLEAN:
            equals, value = "=", "true"
        elif not equals and rest and not rest[0].startswith("--"):
            equals, value = "=", rest.pop(0)
        if result[-1:] == ["--option"]:
            result.pop()
        result.append(f"--option={option.name}{equals}{value}")
    return [*result, *rest]
