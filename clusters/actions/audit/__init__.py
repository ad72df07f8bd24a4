"""Write the audit log.

Mark an action with `audited`, which records its refusals, and call `record` in the
transaction of its change, or before it returns values or a credential:

    @audited("key.put", cluster="name", target="key")
    def put_key(actor: Actor, name: str, key: str, value: bytes) -> None:
        ...
        record(actor, "key.put", cluster=name, target=key, new={"revision": revision})

`audited_change` does both for an action that only changes rows, and `start_operation`
records the request of every operation.

Actions are named `subject.verb`. Never pass secrets or the values of keys.
"""

from clusters.actions.audit.decorators import (
    audited,
    audited_change,
    record_addition,
    record_change,
)
from clusters.actions.audit.entries import record
from clusters.actions.audit.refusals import record_refusal

__all__ = [
    "audited",
    "audited_change",
    "record",
    "record_addition",
    "record_change",
    "record_refusal",
]
