"""A migration as commands print it, with the next step."""

from collections.abc import Iterator, Mapping
from dataclasses import asdict
from typing import Any

from django.utils.translation import gettext as _

from clusters import queries
from clusters.core.migration.results import Stage
from clusters.management.base import PanelCommand
from clusters.management.tables import format_table
from clusters.queries.migration.summary import summarize_migration
from clusters.queries.migration.views import (
    MigrationView,
    describe_copy_refusal,
    describe_unlisted_advice,
    describe_unreadable_source,
)
from clusters.queries.texts import translate


def migration_lines(command: PanelCommand, view: MigrationView) -> Iterator[str]:
    fields = summarize_migration(view)
    yield _("Migration of %(source)s to %(target)s: %(stage)s.") % fields
    if view.rehearsal and not view.switched_at:
        template = _("Keys verified: %(keys)s. Expected write pause: %(pause).1f s.")
        yield template % {
            "keys": view.rehearsal.keys,
            "pause": view.rehearsal.pause_seconds,
        }
        if view.rehearsal.is_outdated:
            yield _("The target's members or hosts have changed. Rehearse again.")
    if view.proof:
        template = _(
            "Equal at revision %(revision)s: keys %(keys)s, leases %(leases)s, "
            "users %(users)s, roles %(roles)s."
        )
        yield template % (fields | asdict(view.proof))
    elif view.switched_at:
        yield _("%s has the data, but it is not proven equal.") % view.target
    urls = ",".join(queries.cluster_page(view.target).client_urls)
    yield _("Endpoints of %(target)s: %(urls)s") % (fields | {"urls": urls})
    yield from pair_lines(fields)
    if view.switched_at:
        yield from _later_lines(command, view)
    elif rate := view.source_writes_per_second:
        yield _("The source gets %.1f writes per second.") % rate
    yield from _next_step(command, view)


def pair_lines(fields: Mapping[str, Any]) -> Iterator[str]:
    """Yield the result of `summarize_pair`."""
    if fields["certificate_advice"]:
        yield fields["certificate_advice"]
    if fields["carried"]:
        template = _("The cut-over gives the target these settings of the source: %s")
        yield template % ", ".join(fields["carried"])
    if fields["differences"]:
        yield _("Differences from the source:")
        yield from (f"  - {each['message']}" for each in fields["differences"])


def _later_lines(command: PanelCommand, view: MigrationView) -> Iterator[str]:
    """Yield what each cluster has received since the cut-over."""
    template = _("Going back to %(source)s loses all later writes to %(target)s.")
    yield template % {"source": view.source, "target": view.target}
    if view.target_writes is not None:
        yield _("Revisions written to the target so far: %s") % view.target_writes
    yield from late_write_lines(command, view)


def late_write_lines(command: PanelCommand, view: MigrationView) -> Iterator[str]:
    """Yield the source's writes that the target lacks."""
    if keys := ", ".join(each.key for each in view.skipped_writes):
        yield _("Late writes that were skipped, and are only on the source: %s") % keys
        if view.is_source_connected:
            line = command.command_line("resolve_late_write", view.source, "KEY")
            yield _("To compare one, and keep or overwrite the target's: %s") % line
    if view.late_writes:
        yield _("Written to %s since the cut-over, and not copied:") % view.source
        rows = [
            (str(each.revision), "delete" if each.is_delete else "put", each.key)
            for each in view.late_writes
        ]
        yield from format_table([(_("REVISION"), _("CHANGE"), _("KEY")), *rows])
    if view.has_unlisted_writes:
        yield describe_unlisted_writes()
        yield translate(describe_unlisted_advice(view))
    if view.is_source_unreadable:
        yield translate(describe_unreadable_source(view))
    if view.replaced_cluster == view.target and view.late_writes:
        yield translate(describe_copy_refusal(view))
    elif view.late_writes and view.is_source_connected and not view.replaced_cluster:
        line = command.command_line("copy_late_writes", view.source, "--dry-run")
        yield _("To preview copying them: %s") % line


def describe_recreated_keys() -> str:
    return _(
        "The target's history since the cut-over is compacted or too long to read. A "
        "key that it has created and deleted counts as new, and is written."
    )


def describe_unlisted_writes() -> str:
    return _(
        "Some writes are not listed, and cannot be copied: they were too many or "
        "compacted, or the source was reset."
    )


def _next_step(command: PanelCommand, view: MigrationView) -> Iterator[str]:
    if view.stage in {Stage.REHEARSING, Stage.CUTTING_OVER, Stage.SWITCHED}:
        yield _("operation %s") % (view.operation or "-")
    elif view.is_source_connected and view.stage == Stage.FINISHED:
        template = _("Disconnecting is a separate request, and keeps the backups: %s")
        yield template % command.command_line("disconnect_cluster", view.source)
    elif view.is_source_connected:
        words = (view.source, "--to", view.target, "--confirm", view.target, "--wait")
        line = command.command_line("migrate_cluster", *words)
        yield _("To cut over, stop all writers and run: %s") % line
