"""Show the state of the panel and its clusters on the command line."""

from argparse import Namespace
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope, require_token_scope
from clusters.management.base import MAX_LIMIT, ExitCode, PanelCommand
from clusters.management.commands.list_clusters import all_clusters
from clusters.management.hosts import describe_orphans
from clusters.management.list_tables import (
    OK_STATES,
    SHORT_ID,
    cluster_table,
    finding_line,
    get_state_word,
    has_problem,
    operation_table,
    worst_first,
)
from clusters.models.operation import OperationState
from clusters.queries import ClusterRow, HostView
from clusters.queries.alerts.listing import AlertFilter, alert_counts, alerts_by_urgency
from clusters.queries.cluster_rows import split_destination_findings
from clusters.queries.codes import translate_code
from clusters.queries.operations.progress import OperationRow
from clusters.queries.panel_status import (
    PanelSummary,
    RunState,
    panel_home,
    panel_summary,
)
from clusters.queries.rollouts.views import RolloutView, failed_rollouts, rollout_list

MAX_SHOWN = 10
_ALERT_COUNTS = (
    *("critical", "warning", "silenced", "pending"),
    *("ongoing", "ongoing_critical"),
)


class Command(PanelCommand):
    """Also works while the panel is stopped, and before its first start."""

    help = gettext_noop("Show the state of the panel and its clusters.")
    examples = ("", "shop", "--check --json")
    access = AccessLevel.VIEW
    token_scope = TokenScope.FILTERED

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "name",
            nargs="?",
            default="",
            metavar="CLUSTER",
            help=_("name of the cluster"),
        )
        parser.add_argument(
            "--check",
            action="store_true",
            help=_("exit with code 5 if there is a problem or a critical alert"),
        )

    def run(self, args: Namespace) -> ExitCode:
        is_web = self.terminal.is_in_web_process
        panel = panel_summary(self.actor.scope, is_in_web_process=is_web)
        home = None if self.actor.user else panel_home()
        clusters, operations, alerts = [], [], dict.fromkeys(_ALERT_COUNTS, 0)
        hosts, with_orphans, rollouts, failed = [], [], [], []
        if has_data := panel.state != RunState.NEVER_STARTED:
            clusters = self._find_clusters(args.name)
            operations = self._find_operations(args.name)
            # A limited token may not list hosts.
            all_hosts = () if self.actor.is_cluster_limited else queries.host_list()
            hosts = _select_unusable(all_hosts, args.name)
            with_orphans = [h for h in all_hosts if h.orphans and not args.name]
            rollouts = rollout_list(self.actor.scope, cluster=args.name, only_open=True)
            failed = failed_rollouts(self.actor.scope, cluster=args.name)
            found = alert_counts(AlertFilter(cluster=args.name, scope=self.actor.scope))
            alerts = {name: getattr(found, name) for name in _ALERT_COUNTS}
        if args.json:
            self.print_json(
                {
                    "panel": asdict(panel) | {"home": home},
                    "clusters": [asdict(cluster) for cluster in clusters],
                    "operations": [asdict(operation) for operation in operations],
                    "alerts": alerts,
                    "unusable_hosts": [host.name for host in hosts],
                    "hosts_with_orphans": [host.name for host in with_orphans],
                    "rollouts": [asdict(rollout) for rollout in rollouts],
                    "failed_rollouts": [asdict(rollout) for rollout in failed],
                }
            )
        else:
            self.print_line("\n".join(_panel_lines(panel, home)))
            if has_data:
                self._print_activity(args.name, operations, alerts)
                self._print_rollouts([*failed, *rollouts])
                self._print_hosts(hosts, with_orphans)
                self._print_clusters(clusters, is_named=bool(args.name))
                self._print_next_step(args.name, clusters, alerts)
        critical = alerts["ongoing_critical"]
        has_problems = critical or hosts or any(map(has_problem, clusters))
        all_ok = panel.is_healthy and not has_problems
        return ExitCode.DONE if all_ok or not args.check else ExitCode.UNHEALTHY

    def _find_clusters(self, name: str) -> list[ClusterRow]:
        if not name:
            return worst_first(all_clusters(self.actor.scope))
        require_token_scope(self.actor, TokenScope.CLUSTER, name)
        return [queries.cluster_page(name, scope=self.actor.scope)]

    def _find_operations(self, name: str) -> list[OperationRow]:
        return [
            operation
            for state in (OperationState.RUNNING, OperationState.QUEUED)
            for operation in queries.operation_list(
                cluster_name=name, state=state, limit=MAX_LIMIT, scope=self.actor.scope
            )[0]
        ]

    def _print_hosts(
        self, hosts: Sequence[HostView], with_orphans: Sequence[HostView]
    ) -> None:
        if hosts:
            self.print_line(_("Unusable hosts that have members: %d") % len(hosts))
        for host in hosts[:MAX_SHOWN]:
            self.print_line(f"{host.name}: {host.reason} {host.cure}".rstrip())
        self._print_rest(len(hosts), "list_hosts")
        for line in describe_orphans(self, with_orphans[:MAX_SHOWN]):
            self.print_line(line)
        self._print_rest(len(with_orphans), "list_hosts")

    def _print_rollouts(self, rollouts: Sequence[RolloutView]) -> None:
        for rollout in rollouts[:MAX_SHOWN]:
            self.print_line(_("Rollout: %s") % translate_code(rollout.state))
            line = self.command_line("show_rollout", str(rollout.id)[:SHORT_ID])
            self.print_line(f"    {line}")
        self._print_rest(len(rollouts), "show_rollout")

    def _print_activity(
        self, name: str, operations: Sequence[OperationRow], alerts: dict[str, int]
    ) -> None:
        text = _(
            "Firing alerts: %(critical)d critical, %(warning)d warning, "
            "%(silenced)d silenced"
        )
        critical = alerts["ongoing_critical"]
        ongoing = {"critical": critical, "warning": alerts["ongoing"] - critical}
        self.print_line("\n" + text % (alerts | ongoing))
        if recovering := alerts["critical"] + alerts["warning"] - alerts["ongoing"]:
            self.print_line(_("Recovering alerts: %d") % recovering)
        if alerts["critical"] or alerts["warning"]:
            self.print_line(f"    {self.command_line('list_alerts')} {name}".rstrip())
        self.print_line(_("Unfinished operations: %d") % len(operations))
        if operations:
            self.print_table(operation_table(operations[:MAX_SHOWN]))
        self._print_rest(len(operations), "list_operations")

    def _print_clusters(
        self, clusters: Sequence[ClusterRow], *, is_named: bool
    ) -> None:
        self.print_line()
        if not clusters:
            line = self.command_line("create_cluster", "NAME", "--wait")
            self.print_line(_("There are no clusters yet. Create one with: %s") % line)
        elif not is_named:
            counts = Counter(get_state_word(cluster.verdict) for cluster in clusters)
            states = (f"{n} {translate_code(state)}" for state, n in counts.items())
            self.print_line(_("Clusters: %s") % _(", ").join(states))
        rows, shared = split_destination_findings(clusters)
        affected = worst_first(filter(has_problem, rows))
        if shown := rows if is_named else affected[:MAX_SHOWN]:
            self.print_table(cluster_table(shown))
        self._print_rest(len(affected), "list_clusters")
        for finding in shared:
            self.print_line(finding_line(finding))

    def _print_next_step(
        self, name: str, clusters: Sequence[ClusterRow], alerts: dict[str, int]
    ) -> None:
        """Explain the critical alerts, which outrank the warnings of clusters."""
        selection = AlertFilter(cluster=name, scope=self.actor.scope)
        critical, ongoing = alerts["critical"], alerts["ongoing_critical"]
        for alert in alerts_by_urgency(selection, limit=min(critical, MAX_SHOWN)):
            if alert.is_recovering:
                text = _("Recovering alert for %(subject)s. This has ended: %(cause)s")
                self.print_line(text % asdict(alert))
                continue
            self.print_line(
                _("Critical alert for %(subject)s: %(cause)s") % asdict(alert)
            )
            self.print_line(_("Next step: %s") % alert.next_step)
        self._print_rest(critical, "list_alerts")
        worst = next(filter(has_problem, clusters), None)
        if worst and not (ongoing and worst.verdict.state in OK_STATES):
            line = self.command_line("show_cluster", worst.name)
            self.print_line(_("Cause and next step: %s") % line)

    def _print_rest(self, total: int, module: str) -> None:
        if total > MAX_SHOWN:
            rest = {"count": total - MAX_SHOWN, "command": self.command_line(module)}
            self.print_line(_("%(count)d more: %(command)s") % rest)


def _select_unusable(hosts: Sequence[HostView], name: str) -> list[HostView]:
    """Return the unusable hosts that have members, of the named cluster if any."""
    unusable = [host for host in hosts if host.usable is False and host.members]
    if name and unusable:
        used = {member.host for member in queries.cluster_page(name).members}
        return [host for host in unusable if host.name in used]
    return unusable


def _panel_lines(panel: PanelSummary, home: str | None) -> Iterator[str]:
    states = {
        RunState.STARTING: _("starting at %s") % panel.url,
        RunState.RUNNING: _("running at %s") % panel.url,
        RunState.WORKERS_ONLY: _(
            "running as separate services; web server not checked"
        ),
        RunState.STOPPED: _("not running"),
        RunState.NEVER_STARTED: _("never started on this home"),
    }
    yield f"etcdpanel {panel.version}: {states[panel.state]}"
    if home:
        yield _("Home of this panel: %s") % home
    if panel.has_workers:
        yield _("Workers are active.")
    elif not panel.url:
        yield _("Start it with “etcdpanel run”, or start its services.")
    if panel.state == RunState.NEVER_STARTED:
        yield _("To use a panel on another machine: etcdpanel login URL")
    elif panel.state == RunState.STOPPED:
        yield _("Members keep running, but the states below may be out of date.")
    for problem in panel.problems:
        yield from (problem.cause, problem.next_step)
