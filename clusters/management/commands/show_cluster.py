"""Show a cluster on the command line."""

from argparse import Namespace
from collections.abc import Iterable, Iterator
from dataclasses import asdict
from typing import Any

from django.core.management.base import CommandParser
from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.applications import read_client_example
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.core.clients.locations import ClientLocation
from clusters.core.health.issue import IssueCode
from clusters.core.metrics.problems import METRICS_URL_ADVICE
from clusters.core.text import say
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.external.connection_report import metrics_url_lines
from clusters.management.list_tables import get_state_word
from clusters.management.maintenance_lines import defragmentation_lines, window_lines
from clusters.management.next_step import (
    finish_lines,
    further_remedy_lines,
    next_step_lines,
)
from clusters.management.tables import member_table
from clusters.management.terminal.current import current_terminal
from clusters.models.guards.protection import describe_protection
from clusters.queries import ClusterPage, DatabaseSpace, maintenance
from clusters.queries.clusters.client_commands import (
    describe_location,
    main_location,
    member_list_for_terminal,
)
from clusters.queries.clusters.connection_examples import (
    CLIENTS,
    LOCATION_TITLES,
)
from clusters.queries.codes import translate_code
from clusters.queries.external.details import ExternalView
from clusters.queries.texts import translate


class Command(PanelCommand):
    """Prints the health summary and the member table."""

    help = gettext_noop("Show the state of a cluster and its members.")
    examples = ("shop", "shop --json", "shop --language python --location container")
    access = AccessLevel.VIEW
    token_scope = TokenScope.CLUSTER

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--language",
            default="",
            help=_("print only an example client in this language: %s")
            % ", ".join(CLIENTS),
        )
        parser.add_argument(
            "--location",
            default="",
            help=_("where that client runs: %s") % ", ".join(ClientLocation),
        )
        parser.add_argument(
            "--application",
            default="",
            help=_("fill in that example with this application's user and prefix"),
        )

    def run(self, args: Namespace) -> ExitCode:
        page = queries.cluster_page(args.name, scope=self.actor.scope)
        if args.language or args.location or args.application:
            return self._print_example(page, args)
        space = queries.database_space(args.name)
        if args.json:
            self.print_json(
                asdict(page) | {"space": _as_json(space)} | _maintenance_json(args.name)
            )
        else:
            for line in _lines(page, space):
                self.print_line(line)
        return ExitCode.DONE

    def _print_example(self, page: ClusterPage, args: Namespace) -> ExitCode:
        """Print the help on stderr, so that the code can be redirected to a file."""
        example = read_client_example(
            self.actor, page, args.language, args.location, args.application
        )
        if args.json:
            self.print_json(example.as_json())
        else:
            self.print_error(example.help)
            self.print_line(example.text)
        return ExitCode.DONE


def _as_json(space: DatabaseSpace) -> dict[str, Any]:
    """Serialize the usage without its chart samples, which the REST API provides."""
    omitted = {"day", "month", "advised_retention"}
    return {k: v for k, v in asdict(space).items() if k not in omitted}


def _maintenance_json(name: str) -> dict[str, Any]:
    window = maintenance.maintenance_window(name)
    return {
        "maintenance_window": window and asdict(window),
        "auto_defragment": asdict(maintenance.auto_defragmentation(name)),
        "next_free_space_at": maintenance.next_scheduled_run(name),
    }


def _maintenance_lines(name: str) -> Iterator[str]:
    if (found := maintenance.auto_defragmentation(name)).enabled:
        yield from defragmentation_lines(found)
    if at := maintenance.next_scheduled_run(name):
        title = _("Next compaction and defragmentation:")
        yield f"{title} {at:%Y-%m-%d %H:%M} UTC"
    if window := maintenance.maintenance_window(name):
        times, opening = window_lines(window)
        yield from (_("Maintenance window: %s") % times, opening)


def _lines(page: ClusterPage, space: DatabaseSpace) -> Iterator[str]:
    """Yield the health summary, the members and the connection details."""
    yield from _health_lines(page)
    yield _("etcd %(version)s, %(mode)s, cluster ID %(id)s, last checked %(when)s") % {
        "version": page.version,
        "mode": page.bootstrap if page.is_managed else translate_code("external"),
        "id": page.cluster_id,
        "when": f"{page.seen_at:%Y-%m-%d %H:%M:%S} UTC" if page.seen_at else "-",
    }
    yield _("Connections: %s") % page.tls_label
    if page.external:
        yield from _external_lines(page.external)
    if page.server_names:
        yield _("Extra server names: %s") % ", ".join(page.server_names)
    yield ""
    yield from member_table(page.members)
    if any(member.id and member.id_is_predicted for member in page.members):
        yield _(
            "An ID with a question mark was computed; the member has not reported "
            "it yet."
        )
    for member in page.members:
        if member.why:
            yield f"{member.name}: {member.why} {member.advice}".rstrip()
    if len(page.hosts) > 1:
        yield from (loss.text for loss in page.host_losses)
    yield from _database_lines(space)
    yield from _maintenance_lines(page.name)
    yield ""
    yield from _connection_lines(page)
    for operation in page.operations[:1]:
        kind = operation.kind_label
        text = _format_state(kind, operation.state, operation.explanation)
        yield _("Last operation: %s") % text


def _external_lines(external: ExternalView) -> Iterator[str]:
    yield _("Endpoints: %s") % ", ".join(external.endpoints)
    yield from metrics_url_lines(external.metrics_urls)
    if external.via:
        yield _("SSH host: %s") % external.via
    if external.user:
        yield _("etcd user: %s") % external.user
    if external.allows_maintenance:
        yield _("Maintenance is allowed")
    if external.allows_key_writes:
        yield _("Writing keys is allowed")
    if not (external.allows_maintenance or external.allows_key_writes):
        yield _("Read-only: the panel writes nothing to this cluster.")


def _database_lines(space: DatabaseSpace) -> Iterator[str]:
    if space.size is None or space.free is None:
        return
    text = _("Database: %(size)s of %(quota)s; defragmenting frees %(free)s.")
    if not space.is_quota_known:
        text = _("Database: %(size)s, quota unknown; defragmenting frees %(free)s.")
    elif space.quota is None:
        text = _("Database: %(size)s without a quota; defragmenting frees %(free)s.")
    numbers = {
        "size": filesizeformat(space.size),
        "free": filesizeformat(space.free),
        "quota": filesizeformat(space.quota or 0),
    }
    yield f"{text % numbers} {space.outlook}".rstrip()
    if not space.is_quota_known:
        yield translate(METRICS_URL_ADVICE)
    if space.compaction_note:
        yield space.compaction_note


def _health_lines(page: ClusterPage) -> Iterator[str]:
    summary = page.verdict
    yield _format_state(page.name, get_state_word(summary), summary.what)
    leading = page.leading_finding
    yield from filter(None, _cause_lines(page))
    if page.outdated:
        yield from (f"- {line}" for line in page.outdated.differences)
    yield from next_step_lines(page)
    yield from further_remedy_lines(leading.remedies if leading else (), page)
    warned = {warning.code for warning in page.warnings}
    for note in (note for note in summary.notes if note.code not in warned):
        prefix = "" if note.code == IssueCode.LOGGED_IN else f"{note.code}: "
        yield f"{prefix}{note.what} {note.do}".rstrip()
        yield from _indented(note.commands)
    for warning in (w for w in page.warnings if not leading or w.code != leading.code):
        yield f"{warning.code}: {warning.what} {warning.do}".rstrip()
    yield from finish_lines(page)
    for line in page.outside_changes:
        yield _("Changed outside the panel: %s") % line
    for mark in page.marks:
        yield f"{mark.code}: {mark.text}"
    if page.is_repair_paused:
        yield _("Automatic repair is paused: the panel only monitors this cluster.")
    if page.is_protected:
        yield translate(describe_protection(page.name, is_protected=True))


def _cause_lines(page: ClusterPage) -> tuple[str, ...]:
    """Leave out the advice of a finding, which the next step gives."""
    summary, leading = page.verdict, page.leading_finding
    if leading is None:
        return summary.why, summary.do
    if leading.code == summary.code:
        return leading.cause, summary.why
    return summary.why, f"{leading.code}: {leading.text} {leading.cause}".rstrip()


def _connection_lines(page: ClusterPage) -> Iterator[str]:
    """Yield a command for the main location, then the endpoints for the others."""
    yield member_list_for_terminal(page, current_terminal().search_path())
    if not (page.client_locations and page.endpoints):
        return
    main = main_location(page)
    for location, title in LOCATION_TITLES.items():
        view = page.client_locations.get(location)
        if view.urls == main.urls and not view.network:
            continue
        lines = filter(None, (",".join(view.urls), describe_location(view)))
        yield translate(say("{name}: {why}", name=title, why=next(lines)))
        yield from _indented(lines)


def _indented(commands: Iterable[str]) -> Iterator[str]:
    """Indent commands so that they stand out and can be copied."""
    return (f"    {line}" for line in commands)


def _format_state(subject: str, state: str, reason: str) -> str:
    text = say("{what}: {state}. {why}", what=subject, state=state, why=reason)
    return translate(text).strip()
