"""Translation of etcd's authentication errors. Does not load gRPC."""

from clusters.core.errors import BackendError
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.text import Text, quote, say

# The same in all versions, prefixed by either "etcdserver:" or "auth:".
_AUTH_REQUIRED_MESSAGE = "user name is empty"
_AUTH_FAILED_MESSAGE = "authentication failed"
_PERMISSION_DENIED_MESSAGES = (
    "etcdserver: permission denied",
    "auth: permission denied",
)
AUTH_DISABLED_MESSAGE = "authentication is not enabled"
# A member invalidates its tokens when it restarts and whenever a user changes.
STALE_TOKEN_MESSAGES = ("invalid auth token", "revision of auth store is old")

CREDENTIALS_REJECTED = "login_refused"
CREDENTIALS_REQUIRED = "login_needed"


def is_auth_required(message: str) -> bool:
    """Return whether a call was rejected for lack of credentials."""
    return _AUTH_REQUIRED_MESSAGE in message


def is_auth_failed(message: str) -> bool:
    """Return whether the user name or password was wrong."""
    return _AUTH_FAILED_MESSAGE in message


def translate_auth_error(message: str, login: EtcdLogin | None) -> BackendError | None:
    """Return the error for an authentication failure; None for other messages."""
    if login is None:
        return credentials_required_error() if is_auth_required(message) else None
    if is_auth_failed(message):
        return credentials_rejected_error(login)
    is_denied = any(known in message for known in _PERMISSION_DENIED_MESSAGES)
    return missing_root_role_error(login) if is_denied else None


def credentials_required_error() -> BackendError:
    return BackendError(
        say(
            "This cluster requires authentication, and the panel has no etcd "
            "credentials."
        ),
        code=CREDENTIALS_REQUIRED,
        advice=say(
            "Set the etcd credentials on the cluster's page or with etcdpanel auth "
            "set-credentials CLUSTER. Or take the snapshot yourself (etcdctl --user "
            "root snapshot save FILE)."
        ),
    )


def credentials_rejected_error(login: EtcdLogin) -> BackendError:
    return BackendError(
        say(
            "etcd rejected the panel's credentials for the user {user}.",
            user=quote(login.user),
        ),
        code=CREDENTIALS_REJECTED,
        advice=CHANGE_CREDENTIALS_ADVICE,
    )


def missing_root_role_error(login: EtcdLogin) -> BackendError:
    return BackendError(
        say(
            "The etcd user {user} lacks the root role, which this action requires.",
            user=quote(login.user),
        ),
        code="login_too_weak",
        advice=say(
            "Grant the role (etcdctl user grant-role {user} root), or set other "
            "credentials.",
            user=quote(login.user),
        ),
    )


CHANGE_CREDENTIALS_ADVICE: Text = say(
    "Set the current credentials on the cluster's page or with etcdpanel auth "
    "set-credentials CLUSTER. After a restore, users and passwords are those of the "
    "snapshot."
)
