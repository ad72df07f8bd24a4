"""What the log of changes knows about etcd's users, and etcd does not tell."""

from clusters.core.auth.state import AuthState
from clusters.models.auth import AuthEvent
from clusters.models.cluster import Cluster


def was_added_with_password(cluster: Cluster, user: str) -> bool:
    latest = cluster.auth_events.filter(text__added=user).first()
    return latest is not None and latest.is_confirmed and latest.password_of == user


def find_owed_roles(cluster: Cluster, user: str) -> tuple[str, ...] | None:
    """Return the roles that the user lacks if its replacement is unfinished."""
    owed = (event.text["owed"] for event in find_replacements(cluster))
    return next((tuple(each["roles"]) for each in owed if each["user"] == user), None)


def find_replacements(cluster: Cluster) -> list[AuthEvent]:
    """Return the events that began the unfinished replacements, newest first."""
    return list(cluster.auth_events.filter(text__has_key="owed"))


def settle_replacements(
    events: list[AuthEvent], state: AuthState, *, abandoned: str = ""
) -> list[AuthEvent]:
    """Strike off the roles that are granted or gone; return the unfinished events.

    So a role that is revoked later never comes back.
    """
    for event in events:
        owed = event.text["owed"]
        user = owed["user"]
        held = state.users.get(user, ())
        owed["roles"] = [
            r for r in owed["roles"] if state.has_role(r) and r not in held
        ]
        if user == abandoned or (user in state.users and not owed["roles"]):
            del event.text["owed"]
        AuthEvent.objects.filter(pk=event.pk).update(text=event.text)
    return [event for event in events if "owed" in event.text]


def forget_history(cluster: Cluster) -> None:
    """Stop relying on the log, because other data replaces the cluster's users."""
    for event in cluster.auth_events.filter(text__has_any_keys=["added", "owed"]):
        event.text.pop("added", None)
        event.text.pop("owed", None)
        event.save(update_fields=["text"])
