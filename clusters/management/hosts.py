"""Options and output shared by the commands that add, change and show a host."""

from argparse import Namespace
from collections.abc import Iterable, Iterator
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _
from django.utils.translation import pgettext

from clusters import queries
from clusters.core.byte_order import decode_marked
from clusters.core.errors import Problem, SpecError
from clusters.core.hosts.commands import SHOW_FINGERPRINTS, authorize_key_command
from clusters.core.hosts.fields import HOST_FIELDS, MAX_PEM_LENGTH, SECRET_FIELDS
from clusters.core.observed import OrphanKind
from clusters.core.text import say
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.destinations import wait_until
from clusters.management.files import STANDARD_INPUT, read_file_head
from clusters.management.progress import explain_delay
from clusters.management.stores import usable_label
from clusters.management.tables import format_table
from clusters.queries import HostPage, HostView
from clusters.queries.codes import translate_code
from clusters.queries.texts import translate

CHECK_TIMEOUT_SECONDS = 30.0
_METAVARS = {
    "address": "ADDRESS",
    "advertise_address": "IP",
    "data_folder": "PATH",
    "host_key": "FINGERPRINT",
    "jump_host": "ADDRESS",
    "jump_host_key": "FINGERPRINT",
}


def add_host_options(parser: CommandParser, *, with_address: bool) -> None:
    """Add an option per field. Secrets come from files because `ps` shows arguments."""
    for name, row in HOST_FIELDS.items():
        option, help_text = f"--{name.replace('_', '-')}", translate(row.help)
        if name in SECRET_FIELDS:
            help_text = _("%s A file, or - for standard input.") % help_text
            parser.add_argument(f"{option}-file", metavar="FILE", help=help_text)
        elif name != "address" or with_address:
            metavar = _METAVARS.get(name, "NAME")
            parser.add_argument(option, metavar=metavar, help=help_text)
    parser.add_argument(
        "--no-wait", action="store_true", help=_("do not wait for the host's check")
    )


def parse_host_options(args: Namespace) -> dict[str, str]:
    """Return the fields that were given, with the contents of their files."""
    paths = {name: getattr(args, f"{name}_file") for name in SECRET_FIELDS}
    if list(paths.values()).count(STANDARD_INPUT) > 1:
        text = say("Only one file can be read from standard input.")
        raise SpecError([Problem(field="file", code="file_unreadable", text=text)])
    values = {
        name: _read(paths[name], name) if name in paths else getattr(args, name)
        for name in HOST_FIELDS
    }
    return {name: value for name, value in values.items() if value is not None}


def _read(path: str | None, name: str) -> str | None:
    if path is None:
        return None
    field = f"{name}-file".replace("_", "-")
    content = read_file_head(path, field=field, max_bytes=2 * MAX_PEM_LENGTH + 3)
    text = decode_marked(content)
    if not text.strip():  # an empty value would reset the field
        message = say("{path} is empty.", path=path[:200])
        raise SpecError([Problem(field=field, code="file_unreadable", text=message)])
    return text


def report_check(command: PanelCommand, args: Namespace, name: str) -> ExitCode:
    """Wait until the host has a check result, and print the host."""
    if not args.no_wait:
        wait_until(
            lambda: queries.host_view(name).usable is not None, CHECK_TIMEOUT_SECONDS
        )
    host = await_trial(args, name)
    print_host(command, args, host)
    if args.no_wait or host.usable:
        return ExitCode.DONE
    if host.usable is None:
        command.print_error(
            explain_delay(_("The host is saved, but no worker has checked it."))
        )
        return ExitCode.TIMED_OUT
    return ExitCode.FAILED


def await_trial(args: Namespace, name: str) -> HostPage:
    """Return the host, with the warnings of its trial run if that ends in time."""

    def is_over() -> bool:
        host = queries.host_page(name)
        return not (host.usable and host.is_trial_pending)

    if not args.no_wait and not is_over():
        wait_until(is_over, CHECK_TIMEOUT_SECONDS)
    return queries.host_page(name)


def print_host(command: PanelCommand, args: Namespace, host: HostPage) -> None:
    if args.json:
        command.print_json(host_json(host))
        return
    handed_over = (_("Clusters that were handed over"), ", ".join(host.handed_over))
    facts = [row for row in (*_list_facts(host), handed_over) if row[1]]
    tables = (*_list_members(host), *_list_foreign(host), *_list_orphans(host))
    for line in (*format_table(facts), *tables):
        command.print_line(line)
    for line in _list_problems(command, host):
        command.print_line()
        command.print_line(line)


def host_json(host: HostPage) -> dict[str, object]:
    """Serialize a host with the same keys as the REST API."""
    return {name: value for name, value in asdict(host).items() if name != "settings"}


def _list_facts(host: HostPage) -> Iterator[tuple[str, str]]:
    status = usable_label(usable=host.usable)
    yield _("Name"), host.name
    yield _("Kind"), translate_code(host.kind)
    yield _("State"), status + _(", ") + _("drained") if host.is_drained else status
    yield _("Address"), host.address
    yield _("Jump host"), host.jump_host
    yield _("Worker"), host.worker
    yield _("Advertise address"), host.advertise_address
    yield _("Zone"), host.zone
    yield _("Members' data"), host.volumes_dir
    yield _("Host key"), host.host_key
    yield _("Jump host's key"), host.jump_host_key
    yield _("Engine"), host.engine
    yield _("Architecture"), host.architecture
    versions = _("Installed etcd versions")
    if host.capabilities.units:
        versions = _("etcd versions installed or ready to upload")
    yield versions, ", ".join(host.versions)
    if host.disk_free is not None:
        yield _("Free disk space"), filesizeformat(host.disk_free).replace("\xa0", " ")
    if host.clock_offset:
        yield _("Clock offset"), _("{n} s").replace("{n}", host.clock_offset)
    yield _("Members"), str(host.members)
    yield _("Retained data"), ", ".join(data.volume for data in host.retained_data)


def _list_members(host: HostPage) -> list[str]:
    if not host.member_list:
        return []
    rows = [(m.cluster, m.name, translate_code(m.status)) for m in host.member_list]
    return ["", *format_table([(_("CLUSTER"), _("NAME"), _("STATUS")), *rows])]


def running_label(*, is_running: bool) -> str:
    if is_running:
        return pgettext("member", "running")
    return pgettext("member", "not running")


def _list_foreign(host: HostPage) -> list[str]:
    if not host.foreign_members:
        return []
    rows = [
        (m.cluster, m.name, running_label(is_running=m.is_running), m.panel)
        for m in host.foreign_members
    ]
    header = (_("CLUSTER"), _("NAME"), _("STATUS"), _("PANEL"))
    return ["", _("Members of other panels"), *format_table([header, *rows])]


def _list_orphans(host: HostPage) -> list[str]:
    if not host.orphans:
        return []
    kinds = {
        OrphanKind.INSTANCE.value: _("member"),
        OrphanKind.VOLUME.value: _("volume"),
        OrphanKind.NETWORK.value: _("network"),
    }
    rows = [(one.cluster, one.name, kinds[one.kind]) for one in host.orphans]
    table = format_table([(_("CLUSTER"), _("NAME"), _("KIND")), *rows])
    return ["", _("Orphaned resources that the panel has no record of:"), *table]


def describe_orphans(command: PanelCommand, hosts: Iterable[HostView]) -> Iterator[str]:
    """Yield a line for each host that has orphans."""
    for host in hosts:
        if host.orphans:
            yield _("Orphaned resources on %(host)s: %(count)d. See: %(command)s") % {
                "host": host.name,
                "count": len(host.orphans),
                "command": command.command_line("show_host", host.name),
            }


def _list_problems(command: PanelCommand, host: HostPage) -> Iterator[str]:
    if host.reason:
        yield f"{host.reason} {host.cure}".rstrip()
    if host.lacks_panel_key:
        line = authorize_key_command(queries.panel_public_key())
        yield _("Run this on the machine, as the user that logs in:") + f"\n  {line}"
    for option, fingerprint in (
        ("--host-key", host.new_host_key),
        ("--jump-host-key", host.new_jump_host_key),
    ):
        if fingerprint:
            accept = command.command_line("change_host", host.name, option, fingerprint)
            yield _("To compare, run this on the machine:") + f"\n  {SHOW_FINGERPRINTS}"
            yield _("If it matches, accept the new key:") + f"\n  {accept}"
    if host.can_accept_engine:
        accept = command.command_line("change_host", host.name, "--accept-engine")
        yield _("To accept it:") + f"\n  {accept}"
    if host.foreign_members:
        take = command.command_line("take_over_cluster", "NAME", "--dry-run")
        yield (
            _("If their panel is lost, an admin can take a cluster over:")
            + f"\n  {take}"
        )
    yield from _advise_on_orphans(command, host)
    for warning in host.warnings:
        yield f"{warning.what} {warning.do}"


def _advise_on_orphans(command: PanelCommand, host: HostPage) -> Iterator[str]:
    if OrphanKind.INSTANCE in host.orphan_kinds:
        take = command.command_line("take_over_cluster", "NAME", "--dry-run")
        yield (
            _(
                "Instances that never started are removed after ten minutes. The "
                "others may belong to a cluster that is in use, such as one that was "
                "created after the backup that this panel was restored from. An admin "
                "can take it over:"
            )
            + f"\n  {take}"
        )
    if OrphanKind.VOLUME in host.orphan_kinds:
        yield _(
            "Volumes hold data: remove one yourself only if no member uses it and you "
            "no longer need it."
        )
