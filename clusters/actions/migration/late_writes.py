"""Copy the writes that a source has received since its cut-over."""

from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.core.migration.results import LateCopy


@action("migration.preview_copy", Policy.CHANGE_PANEL, cluster="name")
def preview_late_copy(actor: Actor, name: str) -> LateCopy:
    """Return what copying would do. `name` is the source or the target."""
    raise NotImplementedError


@action("migration.copy_writes", Policy.CHANGE_PANEL, cluster="name")
def copy_late_writes(actor: Actor, name: str, *, revision: int) -> LateCopy:
    """Copy the writes up to the preview's `revision`, but to no key that changed."""
    raise NotImplementedError
