"""Record Django's `createsuperuser` and `changepassword` in the audit log."""

from django.contrib.auth.models import User
from django.db.models.signals import pre_save

from clusters.actions import Actor
from clusters.actions.audit import record
from clusters.actions.audit.subjects import describe_user
from clusters.models.operation import Via


def record_saved_users() -> None:
    """Record every user that this process saves. Only for those two commands."""
    # Before the save, because Django has no transaction that could hold both.
    pre_save.connect(_on_user_save, sender=User)


def _on_user_save(instance: User, **_: object) -> None:
    actor, name = Actor(user=None, via=Via.COMMAND), instance.username
    if not instance.pk:
        record(actor, "user.create", target=name, new=describe_user(instance).settings)
    else:
        record(actor, "user.set_password", target=name)
