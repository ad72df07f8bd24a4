"""The differences from the recordings that are deliberate."""

# Each has an upgrade step in the changelog.
SAFER_DEFAULTS = {
    "POST /api/v1/clusters/ body.auto_defragment: default True, was False",
    "POST /api/v1/clusters/ body.tls: default True, was False",
    "create_cluster --auto-defragment: action BooleanOptional, was StoreTrue",
    "create_cluster --auto-defragment: default True, was False",
    "create_cluster --tls: action BooleanOptional, was StoreTrue",
    "create_cluster --tls: default True, was False",
    "delete_cluster --snapshot: action StoreConst, was StoreTrue",
    "delete_cluster --snapshot: default None, was False",
    "clusters.actions.submission.Actor.asks_acceptance: gone",
    "clusters.core.auth.change.AuthChange.asks_acceptance: gone",
    "clusters.actions.create_cluster is_retry: gone",
    "clusters.actions.issue_certificate accept: gone",
}
WIDENED = {
    # It used to take only one short code.
    "POST /api/v1/snapshots/ query accept: maxLength 300, was any",
    # Only for an etcd user who may not count the keys, and whose request used to fail.
    "POST /api/v1/clusters/{name}/keys/copy/ 200.others: may be null now",
    "POST /api/v1/clusters/{name}/keys/import/ 200.others: may be null now",
}


def unintended(changes):
    return [change for change in changes if change not in SAFER_DEFAULTS | WIDENED]
