"""Record failed logins and logouts."""

from django.contrib.auth.models import User

from clusters.actions.audit.entries import Requester, build_entry, save_if_possible
from clusters.actions.audit.refusals import record_refusal


def record_failed_login(actor: Requester, name: str, *, is_locked_out: bool) -> None:
    """Record the name only if a user has it; an unknown one may be a password."""
    is_known = name.isprintable() and User.objects.filter(username=name).exists()
    record_refusal(
        actor,
        "session.login",
        "locked_out" if is_locked_out else "invalid_credentials",
        target=name if is_known else "",
    )


def record_logout(actor: Requester) -> None:
    """Record a logout, which must not fail for want of an entry."""
    name = actor.user.get_username() if actor.user else ""
    save_if_possible(build_entry(actor, "session.logout", target=name, cluster=None))
