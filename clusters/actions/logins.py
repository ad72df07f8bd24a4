"""Give the panel a login to a cluster that has authentication on, or take it away."""

import threading
import time
from collections.abc import Iterator, Sequence
from functools import partial

from django.db import transaction

from clusters.actions.asking import Asker, authorise
from clusters.actions.finding import find_cluster, no_such_cluster
from clusters.actions.ringing import ring_login
from clusters.core.errors import Problem, SpecError
from clusters.core.login import Login
from clusters.core.rules import unaccepted
from clusters.core.text import Text, say
from clusters.models import Cluster, LoginTrial
from clusters.models.cluster_login import seal_login
from clusters.models.login_trial import TrialState

# A member may need a second for it; one of a busy machine needs more.
LONGEST_WAIT = 10.0
UNTESTED = "login_untested"
_LONGEST = 1000
_LOOK_EVERY = 0.05
# What is wrong with the user rather than with the password.
_OF_THE_USER = frozenset({"login_too_weak", "login_not_wanted"})


def set_login(
    asker: Asker, name: str, *, user: str, password: str, accept: Sequence[str] = ()
) -> None:
    """Keep a login that a member of the cluster takes; otherwise nothing changes.

    SpecError says at its field what is wrong. Where no member can be asked, as without
    a quorum, `login_untested` has to be accepted.
    """
    authorise(asker)
    if problems := tuple(_problems(user, password)):
        raise SpecError(problems)
    cluster = find_cluster(name)
    sealed = seal_login(Login(user=user, password=password))
    problem = _tried(cluster, sealed)
    if problem is None:
        return
    if unaccepted([problem], accept):
        raise SpecError([problem])
    Cluster.objects.filter(pk=cluster.pk).update(sealed_login=sealed)


def forget_login(asker: Asker, name: str) -> None:
    """From now on the panel knows only what members tell everybody."""
    authorise(asker)
    Cluster.objects.filter(pk=find_cluster(name).pk).update(sealed_login="")


def _problems(user: str, password: str) -> Iterator[Problem]:
    for field, value in (("user", user), ("password", password)):
        if not value:
            text = say("This field is required.")
            yield Problem(field=field, code="required", text=text)
        elif len(value) > _LONGEST:
            text = say("At most {most} characters.", most=_LONGEST)
            yield Problem(field=field, code="too_long", text=text)


def _tried(cluster: Cluster, sealed: str) -> Problem | None:
    """A worker asks the members, for a request never does; None when it kept it."""
    with transaction.atomic():
        trial = LoginTrial.objects.create(cluster=cluster, sealed_login=sealed)
        transaction.on_commit(partial(ring_login, trial.pk))
    give_up = time.monotonic() + LONGEST_WAIT
    rows = LoginTrial.objects.filter(pk=trial.pk)
    waiting = rows.filter(state=TrialState.ASKED)
    while waiting.exists() and time.monotonic() < give_up:
        threading.Event().wait(_LOOK_EVERY)
    # A worker that comes later is not to keep it: nobody would know.
    waiting.update(state=TrialState.REFUSED)
    found = rows.first()
    if found is None:  # with its cluster
        raise no_such_cluster(cluster.name)
    rows.delete()
    return None if found.state == TrialState.KEPT else _problem(found)


def _problem(trial: LoginTrial) -> Problem:
    found = trial.problem
    if found and found["code"] == "login_refused":
        text = say("etcd rejected this user name or password.")
        return Problem(field="password", code=found["code"], text=text)
    if found and not found["is_away"]:
        why = Text.from_json(found["text"])
        if advice := Text.from_json(found["advice"]):
            why = say("{first} {then}", first=why, then=advice)
        field = "user" if found["code"] in _OF_THE_USER else "password"
        return Problem(field=field, code=found["code"], text=why)
    why = say("No worker responded in time.")
    if found:
        why = Text.from_json(found["text"])
    text = say("The credentials could not be tested: {why}", why=why)
    return Problem(field="password", code=UNTESTED, text=text, can_accept=True)
