"""Describe maintenance windows and automatic defragmentation on the command line."""

from collections.abc import Iterator

from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _

from clusters.queries.maintenance import DefragmentationView, WindowView


def window_lines(window: WindowView) -> Iterator[str]:
    yield str(window)
    opens_at = f"{window.opens_at:%Y-%m-%d %H:%M}"
    yield window.warning or _("Current or next window: %s UTC") % opens_at


def defragmentation_lines(found: DefragmentationView) -> Iterator[str]:
    yield f"{found.summary} {found.held_by}".strip()
    if found.is_due:
        size = filesizeformat(found.reclaimable)
        yield _("Due: %(size)s can be reclaimed.") % {"size": size}
    if found.starts_at:
        yield f"{_('Starts at:')} {found.starts_at:%Y-%m-%d %H:%M} UTC"
