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
    ids = {str(pk) for pk in disabled.values_list("pk", flat=True)}
    tokens = apps.get_model("clusters", "ApiToken").objects
    pending = list(tokens.filter(user__in=disabled).values_list("token_key", flat=True))
    children = defaultdict(list)
    # Not only the stored origins: the maker may be gone, or one of several.
    for entry, child, parents in _read_creations(apps):
        if str(entry.user_id) in ids:
            pending.append(child.token_key)
        for parent in parents:
            children[parent.token_key].append(child.token_key)
    links = apps.get_model("clusters", "PasswordLink").objects
    links.filter(issuer__in=disabled).delete()
    while pending:
        key = pending.pop()
        tokens.filter(token_key=key).delete()
        links.filter(made_with=key).delete()
        pending += children.pop(key, ())
    sessions = apps.get_model("sessions", "Session").objects
    for session in list(sessions.filter(expire_date__gt=timezone.now()) if ids else ()):
        if SessionStore().decode(session.session_data).get("_auth_user_id") in ids:
            session.delete()


def keep_password_links(apps, _schema_editor):
    """Earlier links have no salt, and work until they expire or are replaced.

    A user's links cannot be told apart. So they end unless one admin and at most one
    token made them, and both still exist: no later withdrawal would find them.
    """
    users = apps.get_model(settings.AUTH_USER_MODEL).objects
    ids, issued = set(users.values_list("pk", flat=True)), _read_links(apps)
    tokens = apps.get_model("clusters", "ApiToken").objects
    link, links = apps.get_model("clusters", "PasswordLink"), []
    for user in users.filter(is_active=True):
        since = user.last_login or user.date_joined  # a login ends the links
        entries = [entry for entry in issued[user.username] if entry.at >= since]
        issuers = {entry.user_id for entry in entries}
        keys = {_find_key(tokens, entry) for entry in entries if entry.token_name}
        if len(issuers) <= 1 and issuers <= ids and len(keys) <= 1 and None not in keys:
            issuer, key = next(iter(issuers), None), next(iter(keys), "")
            links.append(link(user=user, issuer_id=issuer, made_with=key))
    link.objects.bulk_create(links)


def _read_links(apps):
    """Return the entries of admins' unexpired links, by their users' present names."""
    oldest = timezone.now() - timedelta(seconds=settings.PASSWORD_RESET_TIMEOUT)
    entries = apps.get_model("clusters", "AuditEntry").objects.filter(
        action__in=("user.issue_password_link", "user.change"),
        outcome="succeeded",
        at__gt=oldest,
    )
    issued = defaultdict(list)
    for entry in entries.order_by("pk"):
        if "username" in entry.new:
            issued[entry.new["username"]] = issued.pop(entry.target, [])
        elif entry.action != "user.change" and entry.user_id is not None:
            issued[entry.target].append(entry)
    return issued


def _find_key(tokens, entry):
    """Return the key of the entry's token, or None if it is gone or one of several."""
    named = tokens.filter(user_id=entry.user_id, name=entry.token_name)
    valid = named.filter(created__lte=entry.at).exclude(expiry__lt=entry.at)
    return valid[0].token_key if len(valid) == 1 else None


def count_logins_from_now(apps, _schema_editor):
    """Give the tokens of single sign-on accounts their 30 days."""
    now, accounts = timezone.now(), apps.get_model("socialaccount", "SocialAccount")
    accounts.objects.update(last_login=now)
    tokens = apps.get_model("clusters", "ApiToken").objects
    owned = tokens.filter(user__in=accounts.objects.values("user"))
    owned.update(pauses_at=now + timedelta(days=30))


def find_origins(apps, _schema_editor):
    """Read from the audit log which token made which, where its names are unique."""
    origin = apps.get_model("clusters", "TokenOrigin")
    origins = {
        child.token_key: origin(
            key=child.token_key,
            expiry=child.expiry,
            made_with=parents[0].token_key,
            maker_id=parents[0].user_id,
            maker_name=parents[0].name,
        )
        for _entry, child, parents in _read_creations(apps)
        if len(parents) == 1
    }
    origin.objects.bulk_create(origins.values())


def _read_creations(apps):
    """Yield the entry, the token and its possible makers, if a token made it."""
    made, makers = defaultdict(list), defaultdict(list)
    tokens = apps.get_model("clusters", "ApiToken").objects.exclude(expiry=None)
    for token in tokens.select_related("user"):
        made[token.user.username, token.name].append(token)
        makers[token.user_id, token.name].append(token)
    entries = apps.get_model("clusters", "AuditEntry").objects.exclude(token_name="")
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
        yield entry, child, parents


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
            find_origins,
            keep_password_links,
            end_access_of_disabled_users,
            count_logins_from_now,
        )
    )
