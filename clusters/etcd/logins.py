"""What etcd says about logins, told to people. It loads no gRPC."""

from clusters.core.errors import BackendError
from clusters.core.login import EtcdLogin
from clusters.core.text import Text, quote, say

# In all versions, in front of which some say "etcdserver:" and others "auth:".
_AUTH_REQUIRED_MESSAGE = "user name is empty"
_AUTH_FAILED_MESSAGE = "authentication failed"
_PERMISSION_DENIED_MESSAGES = (
    "etcdserver: permission denied",
    "auth: permission denied",
)
AUTH_DISABLED_MESSAGE = "authentication is not enabled"
# A member forgets logins when it starts again, and all of them when a user changes.
STALE_TOKEN_MESSAGES = ("invalid auth token", "revision of auth store is old")

CREDENTIALS_REJECTED = "login_refused"
CREDENTIALS_REQUIRED = "login_needed"


def is_auth_required(message: str) -> bool:
    """Whether a call was refused for the lack of a login."""
    return _AUTH_REQUIRED_MESSAGE in message


def is_auth_failed(message: str) -> bool:
    """Whether the user or the password is wrong."""
    return _AUTH_FAILED_MESSAGE in message


def translate_auth_error(message: str, login: EtcdLogin | None) -> BackendError | None:
    """What stands between the panel and a member; None when it is something else."""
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
            "Set the etcd credentials on the cluster's page or with etcdpanel "
            "set-credentials. Or take the snapshot yourself: etcdctl --user root "
            "snapshot save FILE"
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
    "Set the current credentials on the cluster's page or with etcdpanel "
    "set-credentials. After a restore, users and passwords are those of the snapshot."
)
