"""Find a member's request limits, which it does not report, from its refusals.

No request reads or writes a key.
"""

import re
from bisect import bisect_left
from contextlib import suppress

from clusters.core.errors import BackendError
from clusters.core.etcd.options import OPTIONS
from clusters.core.migration.options import REQUEST_LIMITS
from clusters.etcd.compat import etcdrpc
from clusters.etcd.keyspace.session import KeySession

# etcd lets gRPC receive this much more than --max-request-bytes.
_GRPC_OVERHEAD = 512 * 1024
_REFUSED_SIZE = re.compile(r"larger than max \(\d+ vs\. (\d+)\)")
_CALL_SECONDS = 10.0


def probe_request_limits(session: KeySession) -> dict[str, int]:
    """Return those found. One above the panel's maximum may be higher than that."""
    limits = {}
    with suppress(BackendError):
        limits["max_txn_ops"] = _probe_operations(session)
    with suppress(BackendError):
        limits["max_request_bytes"] = _probe_bytes(session)
    return limits


def _probe_operations(session: KeySession) -> int:
    def is_refused(count: int) -> bool:
        # Without comparisons, the failure branch never runs.
        read = etcdrpc.RequestOp(request_range={"key": b"\0", "serializable": True})
        try:
            session.call("KV", "Txn", etcdrpc.TxnRequest(failure=[read] * count), 0)
        except BackendError as error:
            if "too many operations" not in str(error):
                raise
            return True
        return False

    default = REQUEST_LIMITS["max_txn_ops"]
    if not is_refused(default) and is_refused(default + 1):
        return default
    counts = range(1, OPTIONS["max_txn_ops"].high + 2)
    return bisect_left(counts, x=True, key=is_refused)


def _probe_bytes(session: KeySession) -> int:
    """gRPC refuses a message by its header, and names its limit."""
    above = OPTIONS["max_request_bytes"].high + 1
    padding = etcdrpc.RangeRequest(key=bytes(above + _GRPC_OVERHEAD))
    # A status request has no fields, so a member that accepts it ignores the padding.
    request = etcdrpc.StatusRequest.FromString(padding.SerializeToString())
    try:
        session.call("Maintenance", "Status", request, _CALL_SECONDS)
    except BackendError as error:
        if found := _REFUSED_SIZE.search(str(error.__cause__)):
            return int(found[1]) - _GRPC_OVERHEAD
        raise
    return above
