"""Apply the rules for withdrawn access to the credentials that exist."""

from collections import defaultdict
from datetime import timedelta

from django.conf import settings  # noqa: TID251 (the user model)
from django.contrib.sessions.backends.db import SessionStore
from django.db import migrations
from django.utils import timezone

# A token and its audit entry are written in one transaction.
_SAME_REQUEST = timedelta(minutes=1)


def end_access_of_disabled_users(apps, _schema_editor):
    """Delete what earlier releases only refused while its user was disabled."""
    disabled = apps.get_model(settings.AUTH_USER_MODEL).objects.filter(is_active=False)
    apps.get_model("clusters", "ApiToken").objects.filter(user__in=disabled).delete()
    ids = {str(pk) for pk in disabled.values_list("pk", flat=True)}
    sessions = apps.get_model("sessions", "Session").objects
    for session in list(sessions.filter(expire_date__gt=timezone.now()) if ids else ()):
        if SessionStore().decode(session.session_data).get("_auth_user_id") in ids:
            session.delete()


def keep_password_links(apps, _schema_editor):
    """Earlier links have no salt, and work until they expire or are replaced."""
    users = apps.get_model(settings.AUTH_USER_MODEL).objects.filter(is_active=True)
    link = apps.get_model("clusters", "PasswordLink")
    link.objects.bulk_create(link(user=user) for user in users)


def count_logins_from_now(apps, _schema_editor):
    """Give the tokens of single sign-on accounts their 30 days."""
    now, accounts = timezone.now(), apps.get_model("socialaccount", "SocialAccount")
    accounts.objects.update(last_login=now)
    tokens = apps.get_model("clusters", "ApiToken").objects
    owned = tokens.filter(user__in=accounts.objects.values("user"))
    owned.update(pauses_at=now + timedelta(days=30))


def find_origins(apps, _schema_editor):
    """Read from the audit log which token made which, where its names are unique."""
    made, makers = defaultdict(list), defaultdict(list)
    tokens = apps.get_model("clusters", "ApiToken").objects.exclude(expiry=None)
    for token in tokens.select_related("user"):
        made[token.user.username, token.name].append(token)
        makers[token.user_id, token.name].append(token)
    entries = apps.get_model("clusters", "AuditEntry").objects.exclude(token_name="")
    origin, origins = apps.get_model("clusters", "TokenOrigin"), {}
    for entry in entries.filter(action="api_token.create", outcome="succeeded"):
        named = made[entry.new.get("user"), entry.target]
        earlier = [token for token in named if token.created <= entry.at]
        child = max(earlier, key=lambda token: token.created, default=None)
        if child is None or entry.at - child.created > _SAME_REQUEST:
            continue
        parents = [
            token
            for token in makers[entry.user_id, entry.token_name]
            if token.created < child.created and token.expiry >= child.expiry
        ]
        if len(parents) == 1:
            origins[child.token_key] = origin(
                key=child.token_key,
                expiry=child.expiry,
                made_with=parents[0].token_key,
                maker_id=parents[0].user_id,
                maker_name=parents[0].name,
            )
    origin.objects.bulk_create(origins.values())


class Migration(migrations.Migration):
    """Changes only rows: PostgreSQL alters no table that has deferred checks."""

    dependencies = (
        ("clusters", "0090_final_withdrawal"),
        ("sessions", "0001_initial"),
        ("socialaccount", "0001_initial"),
    )

    operations = tuple(
        migrations.RunPython(step, migrations.RunPython.noop)
        for step in (
            end_access_of_disabled_users,
            keep_password_links,
            count_logins_from_now,
            find_origins,
        )
    )
