"""What etcd says about logins, told to people. It loads no gRPC."""

from clusters.core.errors import BackendError
from clusters.core.login import Login
from clusters.core.text import Text, quote, say

# In all versions, in front of which some say "etcdserver:" and others "auth:".
_WANTED = "user name is empty"
_REFUSED = "authentication failed"
_TOO_WEAK = ("etcdserver: permission denied", "auth: permission denied")
OFF = "authentication is not enabled"
# A member forgets logins when it starts again, and all of them when a user changes.
OVER = ("invalid auth token", "revision of auth store is old")

REFUSED = "login_refused"
NEEDED = "login_needed"


def is_wanted(words: str) -> bool:
    """Whether a call was refused for the lack of a login."""
    return _WANTED in words


def is_refused(words: str) -> bool:
    """Whether the user or the password is wrong."""
    return _REFUSED in words


def refusal(words: str, login: Login | None) -> BackendError | None:
    """What stands between the panel and a member; None when it is something else."""
    if login is None:
        return login_needed() if is_wanted(words) else None
    if is_refused(words):
        return login_refused(login)
    is_too_weak = any(known in words for known in _TOO_WEAK)
    return login_too_weak(login) if is_too_weak else None


def login_needed() -> BackendError:
    return BackendError(
        say(
            "This cluster requires authentication, and the panel has no etcd "
            "credentials."
        ),
        code=NEEDED,
        advice=say(
            "Set the etcd credentials on the cluster's page or with etcdpanel "
            "set-credentials. Or take the snapshot yourself: etcdctl --user root "
            "snapshot save FILE"
        ),
    )


def login_refused(login: Login) -> BackendError:
    return BackendError(
        say(
            "etcd rejected the panel's credentials for the user {user}.",
            user=quote(login.user),
        ),
        code=REFUSED,
        advice=HOW_TO_CHANGE,
    )


def login_too_weak(login: Login) -> BackendError:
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


HOW_TO_CHANGE: Text = say(
    "Set the current credentials on the cluster's page or with etcdpanel "
    "set-credentials. After a restore, users and passwords are those of the snapshot."
)
