"""Base class for commands that build a cluster and print its plan or members."""

from argparse import Namespace
from collections.abc import Iterator
from dataclasses import asdict
from typing import Any

from django.utils.translation import gettext as _
from django.utils.translation import ngettext, pgettext

from clusters import queries
from clusters.management.base import ExitCode
from clusters.management.next_step import finish_lines
from clusters.management.operation_start import OperationStartCommand
from clusters.management.tables import format_table, member_table
from clusters.models.operation import OperationKind
from clusters.queries import OperationProgress, PlanPreview
from clusters.queries.clusters.client_commands import member_list_for_terminal


class ProvisioningCommand(OperationStartCommand):
    """Prints a cluster's plan for a dry run, and its members on success."""

    def print_success(self, progress: OperationProgress) -> None:
        page = queries.cluster_page(progress.cluster)
        self.print_line(f"{page.name}: {progress.explanation}")
        if progress.kind == OperationKind.STOP_CLUSTER:
            return
        if progress.kind != OperationKind.BIND:  # whose result says it
            self.print_line(page.reachability)
        for line in (*finish_lines(page), *member_table(page.members)):
            self.print_line(line)
        self.print_line(member_list_for_terminal(page, self.terminal.search_path()))
        if progress.kind == OperationKind.CREATE and not page.is_store:
            self.print_line()
            self.print_line(_("Next, get credentials for your application:"))
            self.print_line(f"etcdpanel application add {page.name} app")

    def extra_json(self, progress: OperationProgress) -> dict[str, Any]:
        if not progress.cluster_exists:
            return {}
        page = queries.cluster_page(progress.cluster)
        return {
            "endpoints": page.endpoints,
            "client_urls": page.client_urls,
            "reachability": page.reachability,
            "members": [asdict(member) for member in page.members],
        }

    def show_plan(self, args: Namespace, preview: PlanPreview) -> ExitCode:
        if args.json:
            self.print_json(plan_json(preview))
            return ExitCode.DONE
        for line in _plan_lines(preview):
            self.print_line(line)
        return ExitCode.DONE


def plan_json(preview: PlanPreview) -> dict[str, Any]:
    data = asdict(preview)
    data["spec"] = preview.spec.as_json()
    del data["is_on_own_machine"]
    return data


def _plan_lines(preview: PlanPreview) -> Iterator[str]:
    yield _size_line(preview)
    yield _("Token %s") % preview.token
    yield _("Cluster ID %s") % (
        preview.cluster_id or _("(computed once its token exists)")
    )
    if preview.option_lines:
        yield _("Options: %s") % ", ".join(preview.option_lines)
    yield from _discovery_lines(preview)
    for mark in preview.marks:
        yield f"{mark.code}: {mark.text}"
    yield from _planned_member_table(preview)
    yield from filter(None, (preview.tls_note, preview.reachability))
    yield from (loss.text for loss in preview.shown_losses)
    yield preview.text


def _size_line(preview: PlanPreview) -> str:
    size, left = len(preview.members), preview.failures_survived
    params = {"name": preview.name, "size": size, "version": preview.version}
    if size > 1:
        template = _(
            "%(name)s: %(size)s members of etcd %(version)s, of which %(left)s "
            "can fail."
        )
        return template % {**params, "left": left}
    one = ngettext(
        "%(size)s member of etcd %(version)s",
        "%(size)s members of etcd %(version)s",
        size,
    )
    none = _("survives no failure")
    return f"{preview.name}: {one % params}{pgettext('sentence', ', ')}{none}"


def _discovery_lines(preview: PlanPreview) -> Iterator[str]:
    """Yield the discovery details, unless the member list is static."""
    if not preview.discovery_target:
        return
    params = {"mode": preview.bootstrap, "place": preview.discovery_target}
    yield _("Members find each other by %(mode)s at %(place)s.") % params
    if preview.discovery_url:
        yield _("Discovery URL %s") % preview.discovery_url
    yield from preview.zone_lines


def _planned_member_table(preview: PlanPreview) -> list[str]:
    headings = (_("NAME"), _("ID"), _("HOST"), _("ENDPOINT"), _("PEER URLS"))
    rows = [
        (m.name, m.id or "-", m.host, m.endpoint, m.peer_url) for m in preview.members
    ]
    return format_table([headings, *rows])
