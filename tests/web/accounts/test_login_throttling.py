"""Wrong passwords are throttled and logged wherever a password is checked."""

from datetime import timedelta

import pytest
from axes.models import AccessAttempt
from django.contrib.auth import authenticate
from django.db.models import F
from django.test import Client

from etcdpanel.throttling import client_address

RIGHT, WRONG, NEW = "the right password", "a mistyped password", "a brand new password"
LOGINS = ("/accounts/login/", "/admin/login/")
LOCKING = [200, 200, 200, 200, 429]


@pytest.fixture(autouse=True)
def owner(django_user_model):
    return django_user_model.objects.create_superuser("owner", password=RIGHT)


def log_in(password, path=LOGINS[0], name="owner", **meta):
    client = Client(**meta)
    response = client.post(path, {"username": name, "password": password})
    assert ("_auth_user_id" in client.session) == (response.status_code == 302)
    return response


def mistype(times=5, **how):
    return [log_in(WRONG, **how).status_code for _ in range(times)]


@pytest.mark.parametrize("path", LOGINS)
def test_five_wrong_passwords_lock_both_login_pages(path):
    assert mistype(path=path) == LOCKING
    for page in LOGINS:
        response = log_in(RIGHT, page)
        assert (response.status_code, response["Retry-After"]) == (429, "900")
        assert "for up to 15 minutes" in response.text


def test_other_addresses_other_users_and_open_sessions_are_not_locked(owner, client):
    type(owner).objects.create_user("bob", password=RIGHT)
    client.force_login(owner)
    mistype()
    assert log_in(RIGHT, REMOTE_ADDR="127.0.0.2").status_code == 302
    assert log_in(RIGHT, name="bob").status_code == 302
    assert client.get("/api/v1/clusters/").status_code == 200
    assert log_in(RIGHT).status_code == 429


def test_an_unknown_user_gets_the_same_answers():
    assert mistype(name="nobody") == LOCKING


def test_headers_and_spelling_do_not_start_a_new_count():
    mistype()
    headers = {"X-Forwarded-For": "127.0.0.2", "User-Agent": "another browser"}
    assert log_in(RIGHT, headers=headers).status_code == 429
    assert log_in(RIGHT, name=" \uff4fwner ").status_code == 429


def test_the_lockout_ends_and_attempts_meanwhile_do_not_extend_it():
    def wait(minutes):
        earlier = F("attempt_time") - timedelta(minutes=minutes)
        AccessAttempt.objects.update(attempt_time=earlier)

    mistype()
    wait(10)
    assert mistype(1) == [429]
    wait(5)
    assert log_in(RIGHT).status_code == 302


def test_a_successful_login_resets_the_count():
    mistype(4)
    assert log_in(RIGHT).status_code == 302
    assert mistype() == LOCKING


@pytest.mark.parametrize("path", ["/accounts/password/", "/admin/password_change/"])
def test_the_old_password_of_a_password_change_counts_too(path, owner, client, caplog):
    def change(old):
        fields = {"old_password": old, "new_password1": NEW, "new_password2": NEW}
        return client.post(path, fields).status_code

    client.force_login(owner)
    mistype(1)
    assert [change(WRONG) for _ in range(4)] == LOCKING[1:]
    assert change(RIGHT) == 429
    owner.refresh_from_db()
    assert owner.check_password(RIGHT)
    recorded = f"{list(AccessAttempt.objects.values())} {caplog.text}"
    assert [secret for secret in (RIGHT, WRONG, NEW) if secret in recorded] == []


def test_each_failure_is_one_log_line(caplog):
    mistype(6, name="two\nlines")
    lines = [r.message for r in caplog.records if r.name != "django.request"]
    line = "Failed login from 127.0.0.1 at /accounts/login/{} for user 'two\\nlines'"
    assert lines == [line.format("")] * 4 + [line.format(" (locked out)")] * 2


def test_scripts_still_authenticate_without_a_request(owner):
    assert authenticate(username="owner", password=WRONG) is None
    assert authenticate(username="owner", password=RIGHT) == owner


@pytest.mark.parametrize(
    ("remote", "counted"),
    [
        ("::1", "::1"),
        ("::ffff:127.0.0.2", "127.0.0.2"),
        ("2001:db8:0:1:2:3:4:5", "2001:db8:0:1::"),
        ("fe80::1%eth0", "fe80::"),
        ("unknown", "::"),
        ("", "::"),
    ],
)
def test_client_address_is_normalized_for_counting(rf, remote, counted):
    assert client_address(rf.get("/", REMOTE_ADDR=remote)) == counted
