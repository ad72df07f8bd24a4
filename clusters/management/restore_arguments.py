"""Command-line arguments for restore, clone, undo and recovery."""

from argparse import BooleanOptionalAction, Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.core.backups.restore_settings import RestoreSettings
from clusters.management.arguments import parse_option_pairs
from clusters.queries.backups.restore_preview import RestorePreview


def add_settings_arguments(parser: CommandParser, *, is_clone: bool = False) -> None:
    title = _("the new cluster") if is_clone else _("the new cluster (with --as)")
    group = parser.add_argument_group(title)
    group.add_argument(
        "--version",
        default="",
        metavar="X.Y.Z",
        help=_(
            "etcd version (default: the snapshot's; if external, the closest available)"
        ),
    )
    group.add_argument(
        "--size",
        type=int,
        metavar="N",
        help=_("number of members (default: as in the old cluster)"),
    )
    for flag in ("--client-port", "--peer-port"):
        group.add_argument(
            flag,
            type=int,
            action="append",
            default=[],
            metavar="PORT",
            help=_("one per member (default: free ports)")
            if is_clone
            else _("one per member (default: as in the deleted cluster, if free)"),
        )
    group.add_argument(
        "--bind-address",
        default="",
        metavar="IP",
        help=_("address that ports listen on (default: the old one, or 127.0.0.1)"),
    )
    group.add_argument(
        "--option",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help=_("an etcd option to change; KEY= removes it (repeatable)"),
    )
    group.add_argument(
        "--tls",
        action=BooleanOptionalAction,
        help=_("use TLS (default: if the old cluster did)"),
    )
    add_keep_revision(parser)
    if is_clone:  # it always has its own
        parser.set_defaults(new_cas=False)
        return
    group.add_argument(
        "--new-cas",
        action="store_true",
        help=_("create new CAs even if a destination has the old ones"),
    )


def parse_restore_settings(args: Namespace) -> RestoreSettings:
    options = parse_option_pairs(args.option).items()
    return RestoreSettings(
        version=args.version,
        size=args.size,
        raise_revision=not args.keep_revision,
        tls=args.tls,
        new_cas=args.new_cas,
        client_ports=args.client_port,
        peer_ports=args.peer_port,
        bind_address=args.bind_address,
        options={name: None if value == "" else value for name, value in options},
    )


def new_cluster_lines(preview: RestorePreview) -> tuple[str, ...]:
    """Describe the cluster that a dry run would create."""
    values = asdict(preview) | {"hosts": ", ".join(preview.hosts)}
    template = _("%(name)s: size %(size)s, etcd %(version)s, on %(hosts)s.")
    return template % values, preview.tls_note, preview.reachability


def add_keep_revision(parser: CommandParser) -> None:
    parser.add_argument(
        "--keep-revision",
        action="store_true",
        help=_("do not raise the revision; restart all clients afterwards"),
    )
