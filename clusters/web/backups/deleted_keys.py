"""The part of the Restore page that gets keys back: of deletes, or of a moment."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils.translation import gettext

from clusters.actions.backups.key_restore import KeyRestorePreview
from clusters.actions.backups.past_keys import preview_past_keys
from clusters.actions.backups.restore_dry_run import count_selected_keys
from clusters.actions.backups.undo_delete import (
    UndoRequest,
    preview_delete_undo,
    undo_delete,
)
from clusters.core.backups.key_comparison import KeyState
from clusters.core.backups.key_counts import describe_selected_keys
from clusters.core.backups.key_restore import KeySelection
from clusters.core.errors import ConflictError, Problem
from clusters.core.keyspace.parameters import parse_prefix
from clusters.core.keyspace.undo import FoundDeletes, describe_others
from clusters.core.quantities import parse_integer
from clusters.core.text import join_sentences
from clusters.models import Cluster
from clusters.queries.backups.point_in_time import PointInTimePreview
from clusters.queries.backups.point_in_time_checks import point_key_problems
from clusters.queries.backups.recorded_changes import count_later_deletes
from clusters.queries.texts import translate
from clusters.web.backups.restore import choices_context
from clusters.web.responses import get_actor

# Further names are folded.
_OPEN_KEYS = 5


def read_selection(request: HttpRequest) -> KeySelection:
    return KeySelection(
        prefix=request.GET.get("prefix", ""),
        changed="changed" in request.POST,
        without_lease="without_lease" in request.POST,
    )


def submit_undo(request: HttpRequest, name: str) -> HttpResponse:
    """Undo the deletes that were previewed. Another choice gets its preview first."""
    data = request.POST
    ticked, shown = _split(data.getlist("delete")), _split([data["shown_deletes"]])
    if "choose" in data or set(ticked) != set(shown):
        if "choose" not in data:
            text = gettext(
                "Nothing was written, because you changed the fields. Check the new "
                "preview."
            )
            messages.warning(request, text)
        query = request.GET.copy()
        query["delete"] = ",".join(ticked)
        return redirect(f"{request.path}?{query.urlencode()}")
    operation = undo_delete(
        get_actor(request),
        name,
        _build_request(request, ",".join(shown), read_selection(request)),
        revision=parse_integer(data.get("compared", "")) or 0,
        cluster_id=data.get("cluster_id", ""),
        accept=data.getlist("accept"),
    )
    return redirect("operation", operation_id=operation.pk)


def deletes_context(request: HttpRequest, found: FoundDeletes) -> dict[str, Any]:
    """List the deletes, with those of the query ticked, or else the last one."""
    chosen = [found.last.id] if found.last else []
    if "delete" in request.GET:
        chosen = _split(request.GET.getlist("delete"))
    listed = {one.id for one in found.deletes}
    missing = [one.id for one in found.deletes if one.missing]
    return {
        "rows": [(one, one.id in chosen) for one in found.deletes],
        "chosen": ",".join(chosen),
        "typed": ",".join(one for one in chosen if one not in listed),
        "all": ",".join(dict.fromkeys((*chosen, *missing))),
        # There is nothing to choose from, and the preview names the keys.
        "is_plain": len(listed) == 1 and listed == set(chosen),
        "has_loop": any(one.is_loop for one in found.deletes),
        "has_more": found.has_more,
        "is_undone": bool(found.deletes) and not missing,
    }


def undo_context(
    request: HttpRequest, name: str, chosen: str, found: FoundDeletes
) -> dict[str, Any]:
    wanted = _build_request(request, chosen, _widest(request))
    preview = preview_delete_undo(get_actor(request), name, wanted, found=found)
    others = describe_others(preview.others, has_more=False)
    context = _keys_context(request, preview.keys, preview.keys.problems)
    counts = preview.keys.counts
    afterwards = counts.live + counts.missing - counts.missing_lease_expired
    prefix = preview.selection.prefix
    return {
        "keys": context | {"others": translate(join_sentences(*others))},
        "key_counts": translate(
            describe_selected_keys(prefix, counts.live, afterwards)
        ),
    }


def moment_context(
    request: HttpRequest, cluster: Cluster, point_in_time: PointInTimePreview
) -> dict[str, Any]:
    actor, selection = get_actor(request), _widest(request)
    problems = (*point_key_problems(selection), *point_in_time.cautions)
    compared = preview_past_keys(actor, cluster.name, point_in_time, selection)
    context = _keys_context(request, compared, problems)
    counted = count_selected_keys(
        actor, cluster.name, point_in_time, selection, compared
    )
    prefix = selection.prefix
    counts = describe_selected_keys(prefix, counted.keys_now, counted.keys_afterwards)
    with suppress(ConflictError):  # the operation waits for files or reports damage
        context["deletes"] = count_later_deletes(
            cluster, parse_prefix(prefix), point_in_time.revision
        )
    return {"point_in_time": counted, "keys": context, "key_counts": translate(counts)}


def _widest(request: HttpRequest) -> KeySelection:
    """The preview lists what any of the form's options would write."""
    prefix = request.GET.get("prefix", "")
    return KeySelection(prefix=prefix, changed=True, without_lease=True)


def _build_request(
    request: HttpRequest, deletes: str, selection: KeySelection
) -> UndoRequest:
    history = request.GET.get("history", "")
    return UndoRequest(deletes=deletes, selection=selection, snapshot=history)


def _split(values: Iterable[str]) -> list[str]:
    return list(dict.fromkeys(" ".join(values).replace(",", " ").split()))


def _keys_context(
    request: HttpRequest, found: KeyRestorePreview | None, problems: Iterable[Problem]
) -> dict[str, Any]:
    context = choices_context(request, problems)
    if found is None:
        return context
    counts = found.counts
    totals = {
        "returning": counts.missing - counts.missing_lease_expired,
        "expired": counts.missing_lease_expired,
        "changed": counts.changed,
    }
    names = dict(_group(found))
    return context | {
        "compared": found,
        "is_empty": not (counts.missing or counts.changed),
        **{
            group: {
                "count": total,
                "first": names[group][:_OPEN_KEYS],
                "rest": names[group][_OPEN_KEYS:],
                "unlisted": total - len(names[group]),
            }
            for group, total in totals.items()
        },
    }


def _group(found: KeyRestorePreview) -> Iterator[tuple[str, list[Any]]]:
    missing = [one for one in found.keys if one.state == KeyState.MISSING]
    yield "returning", [one for one in missing if not one.lease_expired]
    yield "expired", [one for one in missing if one.lease_expired]
    yield "changed", [one for one in found.keys if one.state == KeyState.CHANGED]
