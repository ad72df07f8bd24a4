"""Set or remove the panel's credentials for a cluster with authentication."""

import threading
import time
from collections.abc import Iterator, Sequence
from functools import partial

from django.db import transaction

from clusters.actions.enqueue import enqueue_credentials_test
from clusters.actions.lookup import cluster_not_found_error, find_cluster
from clusters.actions.submission import Actor, authorize
from clusters.core.errors import Problem, SpecError
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.provisioning.validation import unaccepted_problems
from clusters.core.text import Text, say
from clusters.models import Cluster, LoginTrial
from clusters.models.credential_test import CredentialTestState
from clusters.models.credentials import encrypt_login

# A member may need a second to check a password, longer on a busy machine.
MAX_WAIT_SECONDS = 10.0
UNTESTED = "login_untested"
_MAX_LENGTH = 1000
_POLL_SECONDS = 0.05
# Errors that belong to the user field rather than the password field.
_USER_FIELD_CODES = frozenset({"login_too_weak", "login_not_wanted"})


def set_login(
    actor: Actor, name: str, *, user: str, password: str, accept: Sequence[str] = ()
) -> None:
    """Store credentials if a member accepts them; otherwise change nothing.

    SpecError names the field at fault. If no member can test them, e.g. without a
    quorum, `login_untested` must be accepted.
    """
    authorize(actor)
    if problems := tuple(_validate_credentials(user, password)):
        raise SpecError(problems)
    cluster = find_cluster(name)
    encrypted = encrypt_login(EtcdLogin(user=user, password=password))
    problem = _test_credentials(cluster, encrypted)
    if problem is None:
        return
    if unaccepted_problems([problem], accept):
        raise SpecError([problem])
    Cluster.objects.filter(pk=cluster.pk).update(sealed_login=encrypted)


def forget_login(actor: Actor, name: str) -> None:
    """Remove the credentials, leaving the panel only unauthenticated access."""
    authorize(actor)
    Cluster.objects.filter(pk=find_cluster(name).pk).update(sealed_login="")


def _validate_credentials(user: str, password: str) -> Iterator[Problem]:
    for field, value in (("user", user), ("password", password)):
        if not value:
            text = say("This field is required.")
            yield Problem(field=field, code="required", text=text)
        elif len(value) > _MAX_LENGTH:
            text = say("At most {most} characters.", most=_MAX_LENGTH)
            yield Problem(field=field, code="too_long", text=text)


def _test_credentials(cluster: Cluster, encrypted: str) -> Problem | None:
    """Have a worker test the credentials; return None if it stored them.

    Web requests never contact members themselves.
    """
    with transaction.atomic():
        attempt = LoginTrial.objects.create(cluster=cluster, sealed_login=encrypted)
        transaction.on_commit(partial(enqueue_credentials_test, attempt.pk))
    deadline = time.monotonic() + MAX_WAIT_SECONDS
    rows = LoginTrial.objects.filter(pk=attempt.pk)
    waiting = rows.filter(state=CredentialTestState.ASKED)
    while waiting.exists() and time.monotonic() < deadline:
        threading.Event().wait(_POLL_SECONDS)
    # A late worker must not store them, since the user would not be notified.
    waiting.update(state=CredentialTestState.REFUSED)
    found = rows.first()
    if found is None:  # deleted with its cluster
        raise cluster_not_found_error(cluster.name)
    rows.delete()
    return None if found.state == CredentialTestState.KEPT else _build_problem(found)


def _build_problem(attempt: LoginTrial) -> Problem:
    found = attempt.problem
    if found and found["code"] == "login_refused":
        text = say("etcd rejected this user name or password.")
        return Problem(field="password", code=found["code"], text=text)
    if found and not found["is_away"]:
        reason = Text.from_json(found["text"])
        if advice := Text.from_json(found["advice"]):
            reason = say("{first} {then}", first=reason, then=advice)
        field = "user" if found["code"] in _USER_FIELD_CODES else "password"
        return Problem(field=field, code=found["code"], text=reason)
    reason = say("No worker responded in time.")
    if found:
        reason = Text.from_json(found["text"])
    text = say("The credentials could not be tested: {why}", why=reason)
    return Problem(field="password", code=UNTESTED, text=text, can_accept=True)
