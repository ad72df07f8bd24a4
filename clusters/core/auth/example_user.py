"""Choose the etcd user as which an example can put and get a key."""

from clusters.core.auth.permissions import build_permission
from clusters.core.auth.state import AuthState
from clusters.core.tls.client_certificates import validate_request
from clusters.core.tls.temporary_certificates import LOCAL_NAME


def example_user(cluster: str, state: AuthState, key: str) -> tuple[str, list[str]]:
    """Return a user that a certificate can name, and the commands that it needs first.

    If no user may read and write the key, they add one that may use only that key.
    """
    wanted = build_permission(key)
    for user in sorted(state.users, key=lambda name: (name != LOCAL_NAME, name)):
        is_valid = not any(validate_request(user, days=1))
        if is_valid and any(each.covers(wanted) for each in state.permissions_of(user)):
            return user, []
    add_role = [] if key in state.roles else [f"etcd-role add {cluster} {key}"]
    admit = f"etcd-user add {cluster} {key} --no-password --role {key}"
    if key in state.users:
        admit = f"etcd-user grant-role {cluster} {key} {key}"
    commands = [
        *add_role,
        f"etcd-role grant-permission {cluster} {key} readwrite {key}",
        admit,
    ]
    return key, [f"etcdpanel {command}" for command in commands]
