"""Write the audit log.

`@action` (see `actions.policy`) records an action's refusals. Call `record` in the
transaction of its change, or before it returns values or a credential. `@atomic_action`
does that for an action that only changes rows, and `start_operation` records the
request of every operation. Make a change outside the database in `pending_change`.

Never pass secrets or the values of keys.
"""

from clusters.actions.audit.decorators import (
    record_addition,
    record_change,
    record_settings,
)
from clusters.actions.audit.entries import record
from clusters.actions.audit.refusals import record_refusal

__all__ = [
    "record",
    "record_addition",
    "record_change",
    "record_refusal",
    "record_settings",
]
