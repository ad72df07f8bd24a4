"""Every credential of the panel's accounts, against every way to withdraw access.

The client certificates of clusters need real etcd, and are tested in
tests/scenarios/tls/test_revocation_is_final.py.
"""

from datetime import timedelta
from functools import partial
from types import SimpleNamespace
from urllib.parse import urlsplit

import pytest
import time_machine
from allauth.mfa.totp.internal.auth import TOTP, generate_totp_secret
from django.contrib.auth.models import Group, User
from django.core.cache import cache
from django.core.management import call_command
from django.db import transaction
from django.test import Client
from django.utils import timezone

from clusters import actions
from clusters.api.authentication import StreamAccess
from clusters.limits import request_scope
from clusters.models import ApiToken
from tests.support.accounts.credentials import (
    key_of,
    make_token,
    rest,
    row_of,
    run_remotely,
    single_sign_on,
    works,
)
from tests.support.backups.panel_archives import (
    passphrase_file,  # noqa: F401 (a fixture)
    use_home,
)
from tests.web.conftest import Page, Visitor

# After each withdrawal, the users are enabled again and get their groups back. Then
# the credentials with an X are refused, and all others work. WAYS has the columns.
#
# The admin ann has "the token". It made a child for bob, who made a grandchild with a
# remote command. sam uses single sign-on. root withdraws, and keeps his own access.
TABLE = """
                        off  del  rev  rot  thief link pass 2fa  sso  idle back conf
session                  X    X    .    .    .    .    X    X    .    X    X    X
session's stream         X    X    .    .    .    .    X    X    .    X    X    X
login before its code    X    X    .    .    .    .    X    X    .    X    X    X
password                 .    X    .    .    .    .    X    .    .    .    .    .
password link            X    X    .    .    .    X    X    .    .    X    X    X
opened password link     X    X    .    .    .    X    X    .    .    X    X    X
the token                X    X    X    X    X    .    .    .    .    .    X    X
its stream               X    X    X    X    X    .    .    .    .    .    X    X
its saved login          X    X    X    X    X    .    .    .    .    .    X    X
its successor            X    X    X    .    X    .    .    .    .    .    X    X
its child                X    X    X    X    X    .    .    .    .    .    X    X
its grandchild           X    X    X    X    X    .    .    .    .    .    X    X
its link for bob         X    X    X    X    X    .    .    .    .    X    X    X
metrics token            X    X    .    .    .    .    .    .    .    .    X    .
sso session              .    .    .    .    .    .    .    .    X    X    X    X
sso token                .    .    .    .    .    .    .    .    X    X    X    X
sso token's stream       .    .    .    .    .    .    .    .    X    X    X    X
sso login                .    .    .    .    .    .    .    .    .    .    .    .
root's token             .    .    .    .    .    .    .    .    .    .    X    .
"""
PASSWORD = "a long enough password"
OTHER_PASSWORD = {
    "new_password1": "another long one",
    "new_password2": "another long one",
}


def submit(visitor, path, without=()):
    """Send a page's form as a browser would, with some boxes cleared."""
    forms = visitor.get(path).root.all("form")
    (answers,) = (one for one in map(Page.answers_of, forms) if "is_active" in one)
    answers = {name: [each or "" for each in answers[name]] for name in answers}
    sent = {name: answers[name] for name in answers.keys() - set(without)}
    assert visitor.post(path, sent).status == 302


def disable_on_the_page(panel, name="ann"):
    user = User.objects.get(username=name)
    submit(panel.root, f"/users/{user.pk}/", without=["is_active"])
    assert not User.objects.get(username=name).is_active


def disable_in_the_admin_site(panel):
    Group.objects.create(name="an option for the form's list")
    submit(panel.root, f"/admin/auth/user/{panel.ann.pk}/change/", ["is_active"])


def disable_with_rest(panel, name="ann"):
    rest(panel.own, "patch", f"users/{name}/", {"is_active": False})


def disable_with_a_command(panel):
    panel.manage("change_user", "ann", "--no-active")


def disable_as_an_earlier_release_did(_panel):
    User.objects.filter(username="ann").update(is_active=False)


def delete_with_a_command(panel):
    panel.manage("delete_user", "ann", "--confirm", "ann")


def delete_in_the_admin_site(panel):
    panel.root.post(f"/admin/auth/user/{panel.ann.pk}/delete/", post="yes")


def revoke_on_the_page(panel):
    panel.root.post(f"/account/tokens/{key_of(panel.token)}/revoke/")


def revoke_in_the_admin_site(panel):
    path = f"/admin/clusters/apitoken/{row_of(panel.token).pk}/delete/"
    panel.root.post(path, post="yes")


def revoke_with_rest(panel):
    rest(panel.own, "delete", f"api-tokens/{key_of(panel.token)}/")


def revoke_with_a_command(panel):
    panel.manage("revoke_api_token", panel.token)


def revoke_with_the_token_itself(panel):
    run_remotely(panel.token, "revoke_api_token", key_of(panel.token))


def revoke_after_the_child_has_expired(panel):
    ApiToken.objects.filter(name="child").update(expiry=timezone.now(), last_used=None)
    assert not works(panel.child)
    assert not ApiToken.objects.filter(name="child").exists()
    revoke_with_rest(panel)


def rotate_with_the_successor(panel):
    rest(panel.successor, "delete", f"api-tokens/{key_of(panel.token)}/")


def rotate_with_the_old_token(panel):
    keep = ("--keep", key_of(panel.successor))
    run_remotely(panel.token, "revoke_api_token", key_of(panel.token), *keep)


def revoke_by_its_name_after_a_rotation(panel):
    rotate_with_the_successor(panel)
    panel.manage("revoke_api_token", "deploy")


def revoke_on_the_page_after_a_rotation(panel):
    rotate_with_the_old_token(panel)
    revoke_on_the_page(panel)


def make_a_new_link(panel):
    panel.root.post(f"/users/{panel.ann.pk}/password/")


def set_another_password(panel):
    visitor = Visitor()
    visitor.post(visitor.get(panel.link).redirect_url, OTHER_PASSWORD)


def reset_the_second_factor(panel):
    panel.manage("reset_second_factor", "ann")


def remove_the_groups(_panel):
    assert single_sign_on("sam") is None


def disable_the_sso_account(panel):
    disable_on_the_page(panel, "sam")
    assert single_sign_on("sam", "oncall") is None


def disable_the_suspended_account_on_the_page(panel):
    remove_the_groups(panel)
    disable_the_sso_account(panel)


def disable_the_suspended_account_with_rest(panel):
    remove_the_groups(panel)
    disable_with_rest(panel, "sam")
    assert single_sign_on("sam", "oncall") is None


def wait_30_days(panel):
    panel.clock.shift(timedelta(days=30))


def withdraw_and_restore(panel):
    archive = (str(panel.folder / "archive"), f"--passphrase-file={panel.passphrase}")
    use_home(panel.settings, panel.folder / "old", key=panel.settings.SECRET_KEY)
    assert panel.manage("backup_panel", *archive).code == 0
    disable_with_a_command(panel)
    remove_the_groups(panel)
    call_command("flush", interactive=False)
    use_home(panel.settings, panel.folder / "new", key="the new home's key")
    restored = panel.manage("restore_panel", *archive)
    assert "until you confirm them: 7." in restored.out
    assert "etcdpanel token confirm" in restored.out


def restore_and_confirm_two_tokens(panel):
    withdraw_and_restore(panel)
    panel.manage("take_over_panel")
    panel.manage("confirm_api_tokens", key_of(panel.own), key_of(panel.metrics))


WAYS = {
    "off": (
        disable_on_the_page,
        disable_in_the_admin_site,
        disable_with_rest,
        disable_with_a_command,
        disable_as_an_earlier_release_did,
    ),
    "del": (delete_with_a_command, delete_in_the_admin_site),
    "rev": (
        revoke_on_the_page,
        revoke_in_the_admin_site,
        revoke_with_rest,
        revoke_with_a_command,
        revoke_with_the_token_itself,
        revoke_after_the_child_has_expired,
    ),
    "rot": (rotate_with_the_successor, rotate_with_the_old_token),
    "thief": (revoke_by_its_name_after_a_rotation, revoke_on_the_page_after_a_rotation),
    "link": (make_a_new_link,),
    "pass": (set_another_password,),
    "2fa": (reset_the_second_factor,),
    "sso": (
        remove_the_groups,
        disable_the_sso_account,
        disable_the_suspended_account_on_the_page,
        disable_the_suspended_account_with_rest,
    ),
    "idle": (wait_30_days,),
    "back": (withdraw_and_restore,),
    "conf": (restore_and_confirm_two_tokens,),
}


def read_column(column):
    """Return whether each credential works."""
    columns, *rows = (line.split() for line in TABLE.strip().splitlines())
    assert columns == list(WAYS)
    count, index = len(columns), columns.index(column)
    return {" ".join(row[:-count]): row[index - count] == "." for row in rows}


@pytest.fixture
def panel(manage, settings, tmp_path, passphrase_file):  # noqa: F811 (the fixture)
    cache.clear()  # the rate limits
    root = User.objects.create_superuser("root", password=PASSWORD)
    ann = User.objects.create_superuser("ann", password=PASSWORD)
    TOTP.activate(ann, generate_totp_secret())
    User.objects.create_user("bob")
    own, token = (
        actions.create_token("root", "own"),
        actions.create_token("ann", "deploy"),
    )
    child, session = make_token(token, "child", user="bob"), Visitor(ann)
    with time_machine.travel(timezone.now()) as clock:
        yield SimpleNamespace(
            root=Visitor(root),
            ann=ann,
            session=session,
            own=own,
            token=token,
            successor=make_token(token, "successor"),
            child=child,
            grandchild=run_remotely(child, "create_api_token", "--name=g").split()[0],
            metrics=actions.create_token("ann", "prometheus", read_only=True),
            link=make_link(own, "ann"),
            manage=manage,
            settings=settings,
            folder=tmp_path,
            passphrase=passphrase_file,
            clock=clock,
        )


def make_link(token, name):
    answer = rest(token, "post", f"users/{name}/password-link/")
    return urlsplit(answer.json()["password_link"]).path


def log_in(visitor):
    return (
        visitor.post("/accounts/login/", username="ann", password=PASSWORD).status
        == 302
    )


def shows(visitor, path, text=""):
    """Return a probe that keeps the cookie, even if the panel tells it to drop that."""
    key = visitor.client.cookies["sessionid"].value

    def probe():
        response = Client(headers={"Cookie": f"sessionid={key}"}).get(path)
        return response.status_code == 200 and text in response.content.decode()

    return probe


def stream(user, token=None, session=None):
    """Return the check that an open event stream repeats."""
    session = session or SimpleNamespace(session_key=None)
    request = SimpleNamespace(user=user, auth=token and row_of(token), session=session)
    return StreamAccess(request).is_valid


def starts_command(token):
    with request_scope():
        body = {"command": "whoami", "arguments": []}
        return rest(token, "post", "commands/", body).status_code == 200


def opens(link):
    return Visitor().get(link).status == 302


def scrapes(token):
    headers = {"Authorization": f"Bearer {token}"}
    return Client().get("/metrics", headers=headers).status_code == 200


def hand_out_credentials(panel):
    """Return for each credential a function that tries it."""
    pending, invited, sam = Visitor(), Visitor(), single_sign_on("sam", "oncall")
    log_in(pending)
    form = invited.get(panel.link).redirect_url
    sso_token = actions.create_token("sam", "script")
    return {
        "session": shows(panel.session, "/api/v1/me/"),
        "session's stream": stream(panel.ann, session=panel.session.client.session),
        "login before its code": shows(pending, "/accounts/login/code/"),
        "password": lambda: log_in(Visitor()),
        "password link": partial(opens, panel.link),
        "opened password link": shows(invited, form, "new_password1"),
        "the token": partial(works, panel.token),
        "its stream": stream(panel.ann, panel.token),
        "its saved login": partial(starts_command, panel.token),
        "its successor": partial(works, panel.successor),
        "its child": partial(works, panel.child),
        "its grandchild": partial(works, panel.grandchild),
        "its link for bob": partial(opens, make_link(panel.token, "bob")),
        "metrics token": partial(scrapes, panel.metrics),
        "sso session": shows(Visitor(sam), "/api/v1/me/"),
        "sso token": partial(works, sso_token),
        "sso token's stream": stream(sam, sso_token),
        "sso login": lambda: single_sign_on("sam", "oncall") is not None,
        "root's token": partial(works, panel.own),
    }


def try_all(credentials):
    """Try each credential and undo that: a login ends a link, or resumes a token."""
    found = {}
    for name, probe in credentials.items():
        with transaction.atomic():
            found[name] = probe()
            transaction.set_rollback(True)
    return found


def case(column, way):
    database = pytest.mark.django_db(transaction=column in {"back", "conf"})
    return pytest.param(column, way, id=way.__name__, marks=database)


@pytest.mark.parametrize(
    ("column", "withdraw"),
    [case(column, way) for column in WAYS for way in WAYS[column]],
)
def test_withdrawn_access_does_not_return(panel, column, withdraw):
    credentials = hand_out_credentials(panel)
    assert try_all(credentials) == dict.fromkeys(credentials, True)

    withdraw(panel)
    for user in User.objects.filter(is_active=False):
        panel.manage("change_user", user.username, "--active")
    if column == "sso":
        single_sign_on("sam", "oncall")

    assert try_all(credentials) == read_column(column)
