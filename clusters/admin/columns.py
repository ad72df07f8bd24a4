"""Columns and read-only fields that show one attribute of a row."""

from collections.abc import Callable
from operator import attrgetter
from typing import Any

from django.contrib import admin
from django.db.models import Model
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters.admin.links import row_link
from clusters.admin.readonly import format_time, status_label
from clusters.models import StepRecord


def column(
    label: Any, path: str, render: Callable[[Any], str], *, ordering: str | None = None
) -> Any:
    """Build a model admin's method that renders the row's attribute at `path`."""

    @admin.display(description=label, ordering=ordering)
    def show(_admin: object, row: Model) -> str:
        return render(attrgetter(path)(row))

    return show


created_column = column(_("created"), "created_at", format_time, ordering="created_at")


@admin.display(description=_("status"), ordering="observation__status")
def status_column(_admin: object, row: Model) -> str:
    observation = getattr(row, "observation", None)
    return status_label(observation.status) if observation else "-"


@admin.display(description=_("last seen"))
def last_seen_column(_admin: object, row: Model) -> str:
    return row_link(getattr(row, "observation", None))


@admin.display(description=_("duration"))
def duration_column(_admin: object, step: StepRecord) -> str:
    if step.started_at is None or step.finished_at is None:
        return "-"
    seconds = f"{(step.finished_at - step.started_at).total_seconds():.2f}"
    return gettext("{n} s").replace("{n}", seconds)
