"""The limits of reading and changing keys."""

PAGE_SIZE = 100
MAX_PAGE_SIZE = 500
HISTORY_PAGE_SIZE = 20
LEASE_PAGE_SIZE = 50
# Filtering and sorting take one call to etcd for each lease.
MAX_SCANNED_LEASES = 10_000
LEASE_SCAN_SECONDS = 15
MAX_KEYS_PER_LEASE = 20
MAX_KEY_BYTES = 4096
# An escaped byte takes four characters.
MAX_KEY_TEXT = 4 * MAX_KEY_BYTES
# Above etcd's default request limit of 1.5 MiB.
MAX_VALUE_BYTES = 2 * 1024**2
# A request with such a value, which JSON or a form escapes.
MAX_VALUE_BODY_BYTES = 8 * 1024**2
# How much of a value a history or a watch shows.
PREVIEW_BYTES = 1024
MAX_WATCH_EVENTS = 500
# etcd serves no other write while it compares and deletes a range.
MAX_DELETED_KEYS = 100_000
# They are deleted in one transaction, and etcd's default limit is 128 operations.
MAX_SELECTED_KEYS = 128
# etcd's limit for a lease
MAX_TTL_SECONDS = 9_000_000_000
MAX_SEARCH_BYTES = 1024
# One request of a search ends after this time, with a cursor.
SEARCH_SECONDS = 20
MAX_REVISION = 2**63 - 2
