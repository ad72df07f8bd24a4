"""The body of a request to undo deletes."""

from typing import Any

from clusters.actions.backups.undo_delete import UndoRequest
from clusters.api.fields import StrictCharField, StrictIntegerField
from clusters.api.requests.base import optional_text
from clusters.api.requests.snapshot_keys import RestoreKeysBody
from clusters.core.keyspace.limits import MAX_REVISION
from clusters.core.keyspace.undo import MAX_DELETES_TEXT


class UndoDeleteBody(RestoreKeysBody):
    """The deletes to undo. `prefix` or `keys` narrow their keys."""

    deletes = StrictCharField(
        max_length=MAX_DELETES_TEXT,
        help_text="Their revisions, such as `41` or `41,57-60`, or the ID of a "
        "rename. `last` is the newest one under the prefix.",
    )
    snapshot = optional_text(
        "The ID of a snapshot, whose history is then used.", max_length=36
    )
    revision = StrictIntegerField(
        default=0,
        min_value=0,
        max_value=MAX_REVISION,
        help_text="From the dry run. Keys that were written after it are skipped.",
    )

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        return attrs

    def to_request(self) -> UndoRequest:
        values = self.validated_data
        return UndoRequest(
            deletes=values["deletes"],
            selection=self.to_selection(),
            snapshot=values["snapshot"],
        )
