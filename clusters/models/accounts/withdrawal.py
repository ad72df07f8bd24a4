"""End credentials for good. Disabling, demoting or deleting a user passes here."""

from collections.abc import Collection

from django.contrib.auth.models import User
from django.db import transaction
from django.db.models import Q
from django.db.models.signals import post_save, pre_delete, pre_save
from django.dispatch import receiver

from clusters.models.accounts.lineage import (
    find_delegated_keys,
    find_existing,
    find_family,
    find_user_keys,
)
from clusters.models.accounts.sessions import end_sessions
from clusters.models.api_token import ApiToken
from clusters.models.password_link import PasswordLink


@transaction.atomic
def end_tokens(keys: Collection[str], keep: Collection[str] = ()) -> None:
    """Delete tokens, and the tokens and password links that were made with them.

    A request that makes one locks its own token. So once a round of deletes is followed
    by no new descendant, none can appear anymore.
    """
    ended = set[str]()
    while new := find_family(keys, keep) - ended:
        ApiToken.objects.filter(token_key__in=find_existing(new)).delete()
        ended |= new
    makers = PasswordLink.objects.values_list("made_with", flat=True)
    PasswordLink.objects.filter(made_with__in=ended.intersection(makers)).delete()


@transaction.atomic
def end_access(user: User) -> None:
    """End a user's sessions and tokens, and the password links for them or by them."""
    end_tokens(find_user_keys(user.pk))
    PasswordLink.objects.filter(Q(user=user) | Q(issuer=user)).delete()
    end_sessions(user)


def suspend_restored_access() -> None:
    """Distrust the credentials of an archive: any may have been withdrawn since.

    An archive has no sessions.
    """
    ApiToken.objects.update(is_suspended=True)
    PasswordLink.objects.all().delete()


@receiver(post_save, sender=User)
def _end_access_if_disabled(
    instance: User, *, created: bool, update_fields: Collection[str] | None, **_: object
) -> None:
    is_saved = update_fields is None or "is_active" in update_fields
    if is_saved and not (created or instance.is_active):
        end_access(instance)


@receiver(pre_save, sender=User)
def _end_access_before_enabling(
    instance: User, update_fields: Collection[str] | None, **_: object
) -> None:
    """End what is left, such as a login that was completed during the disabling."""
    is_saved = update_fields is None or "is_active" in update_fields
    disabled = User.objects.filter(pk=instance.pk, is_active=False)
    if is_saved and instance.pk and instance.is_active and disabled.exists():
        end_access(instance)


@receiver(pre_save, sender=User)
def _end_delegated_access(
    instance: User, update_fields: Collection[str] | None, **_: object
) -> None:
    """A former admin has seen the tokens and links that they made for others."""
    is_saved = update_fields is None or "is_superuser" in update_fields
    admin = User.objects.filter(pk=instance.pk, is_superuser=True)
    if is_saved and instance.pk and not instance.is_superuser and admin.exists():
        end_tokens(find_delegated_keys(instance.pk))
        PasswordLink.objects.filter(issuer=instance).exclude(user=instance).delete()


@receiver(pre_delete, sender=User)
def _end_access_before_deleting(instance: User, **_: object) -> None:
    end_access(instance)
