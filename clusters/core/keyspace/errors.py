"""The errors of reading and changing keys. None of them contains a value."""

from clusters.core.errors import (
    BackendError,
    ConflictError,
    NotFoundError,
    Unavailable,
)
from clusters.core.keyspace.encoding import key_to_text
from clusters.core.keyspace.limits import MAX_DELETED_KEYS
from clusters.core.text import Text, quote, say

CLUSTER_UNAVAILABLE = "cluster_unavailable"
NO_QUORUM = "no_quorum"
WRITE_UNCONFIRMED = "write_unconfirmed"
UNAVAILABLE_CODES = (CLUSTER_UNAVAILABLE, NO_QUORUM, WRITE_UNCONFIRMED)
REVISION_COMPACTED = "revision_compacted"
FUTURE_REVISION = "future_revision"
RESPONSE_TOO_LARGE = "response_too_large"
PREFIX_CHANGED = "prefix_changed"
PERMISSION_DENIED = "key_permission_denied"


def unavailable_error(reason: Text) -> Unavailable:
    return Unavailable(
        say("No member of the cluster responds: {reason}", reason=reason),
        code=CLUSTER_UNAVAILABLE,
        advice=say("Check the cluster's health, then try again."),
    )


def no_quorum_error() -> Unavailable:
    return Unavailable(
        say("The cluster has no quorum, so its keys cannot be read or changed."),
        code=NO_QUORUM,
        advice=say("Follow the cluster's next step (etcdpanel cluster show NAME)."),
    )


def unconfirmed_error() -> Unavailable:
    return Unavailable(
        say("The change was sent, but not confirmed. It may have been applied."),
        code=WRITE_UNCONFIRMED,
        advice=say("Read the keys again. A repeated request is never applied twice."),
    )


def compacted_error() -> BackendError:
    return BackendError(
        say("This revision was compacted, so etcd no longer has it."),
        code=REVISION_COMPACTED,
        advice=say("Use a later revision, or restore the key from a snapshot."),
    )


def scan_outdated_error() -> BackendError:
    return BackendError(
        say("The cluster was compacted or restored before all keys were read."),
        code=REVISION_COMPACTED,
        advice=say("Start again. If it happens again, use a longer prefix."),
    )


def future_revision_error() -> BackendError:
    return BackendError(
        say("The cluster has not reached this revision."), code=FUTURE_REVISION
    )


def quota_error() -> BackendError:
    return BackendError(
        say("The cluster's database has reached its quota, so etcd refuses writes."),
        code="quota_exceeded",
        advice=say(
            "Free space or raise the quota. The cluster's page and `etcdpanel cluster "
            "show` give the steps, such as `etcdpanel cluster fix-space`."
        ),
    )


def request_too_large_error() -> BackendError:
    return BackendError(
        say("The key and value exceed etcd's request limit, 1.5 MiB by default."),
        code="value_too_large",
        advice=say("Use a smaller value, or raise the option max_request_bytes."),
    )


def response_too_large_error() -> BackendError:
    return BackendError(
        say("etcd's response is larger than the panel accepts (64 MiB).").or_standalone(
            say("etcd's response exceeds 64 MiB.")
        ),
        code=RESPONSE_TOO_LARGE,
        advice=say("Read this with etcdctl."),
    )


def permission_error() -> BackendError:
    return BackendError(
        say("The panel's etcd user has no permission for these keys."),
        code=PERMISSION_DENIED,
        advice=say("Use a prefix that its roles cover, or set other credentials."),
    )


def unreadable_key_error(key: bytes) -> BackendError:
    name = quote(key_to_text(key), 200)
    return BackendError(
        say("The panel's etcd user has no permission to read {key}.", key=name),
        code=PERMISSION_DENIED,
        advice=permission_error().advice,
    )


class WriteDeniedError(BackendError):
    """etcd has refused a change of keys that the panel's etcd user may read."""

    def __init__(self) -> None:
        super().__init__(
            say("The panel's etcd user may read these keys, but not write them."),
            code=PERMISSION_DENIED,
            advice=say(
                "Grant one of its roles readwrite on them, or set other credentials."
            ),
        )


def refused_error(message: str) -> BackendError:
    return BackendError(
        say("etcd refused: {why}", why=quote(message)), code="key_request_refused"
    )


def no_such_key_error(key: bytes, revision: int = 0) -> NotFoundError:
    name = quote(key_to_text(key))
    if revision:
        text = say("There was no key {key} at revision {n}.", key=name, n=revision)
    else:
        text = say("There is no key {key}.", key=name)
    return NotFoundError(text, code="no_such_key")


def key_changed_error(
    key: bytes, expected: int, found: int, *, has_same_value: bool = False
) -> ConflictError:
    """Describe a failed comparison of `mod_revision`, which is 0 for a missing key."""
    name = quote(key_to_text(key))
    if not found:
        text = say("{key} does not exist any more.", key=name)
    elif has_same_value:
        text = say("{key} has this value since revision {n}.", key=name, n=found)
    elif not expected:
        text = say("{key} already exists.", key=name)
    else:
        text = say("{key} was changed meanwhile, at revision {n}.", key=name, n=found)
    return ConflictError(
        text,
        code="key_changed",
        advice=say("Nothing was changed. Read the key again, then decide."),
        extra={"mod_revision": found, "has_same_value": has_same_value},
    )


def prefix_changed_error(key: bytes = b"") -> ConflictError:
    """Name a key that was written or deleted since the count, if one is known."""
    text = say("The keys with this prefix have changed since they were counted.")
    if key:
        text = say(
            "The keys with this prefix have changed since they were counted, such as "
            "{key}.",
            key=quote(key_to_text(key)),
        )
    return ConflictError(
        text,
        code=PREFIX_CHANGED,
        advice=say(
            "Nothing was deleted. Stop the client that writes them and count again, or "
            "accept `prefix_changed` to delete whatever keys the prefix then has."
        ),
        extra={"key": key_to_text(key) or None},
    )


def too_many_keys_text() -> Text:
    return say(
        "The panel deletes at most {count} keys at once, because etcd blocks other "
        "writes meanwhile. Use a longer prefix.",
        count=MAX_DELETED_KEYS,
    )


def writes_not_allowed_error(name: str) -> ConflictError:
    return ConflictError(
        say("The keys of {name} are read-only: writing is not allowed.", name=name),
        code="key_writes_not_allowed",
        advice=say(
            "Allow it on the cluster's Keys tab, or with etcdpanel key allow-writes "
            "{name}.",
            name=name,
        ),
    )
